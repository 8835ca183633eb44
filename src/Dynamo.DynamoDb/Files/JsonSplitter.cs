using System.Buffers;

namespace Dynamo.DynamoDb;

/// <summary>A part of a file that should be a JSON object.</summary>
/// <param name="Line">The line on which it starts, from 1.</param>
/// <param name="Json">Its bytes, which are valid until the next part is read.</param>
/// <param name="Kind">Its place in the file.</param>
internal readonly record struct JsonPart(long Line, ReadOnlyMemory<byte> Json, JsonPartKind Kind);

internal enum JsonPartKind
{
    /// <summary>A top-level object, or a line that is not one.</summary>
    TopLevel,

    /// <summary>An element of a top-level array.</summary>
    Element,

    /// <summary>An element of the member <c>Items</c> of a Scan's response.</summary>
    ScanItem,

    /// <summary>A Scan's response without its items, which were returned before it.</summary>
    ScanResponse,
}

/// <summary>Splits a file of any size into JSON objects, without parsing them.</summary>
/// <remarks>
/// The file may have one object per line, or objects and arrays that span lines. A JSON parser could not continue after
/// a bad line. That is safe only between lines, so an error in the structure of a longer value ends the file.
/// </remarks>
/// <param name="utf8">The file.</param>
/// <param name="splitsScans">Whether an array named Items is a Scan's. In plain JSON, it can be an attribute.</param>
internal sealed class JsonSplitter(Stream utf8, bool splitsScans)
{
    // An item of 400 KB can take many times that when it is indented.
    private const int MaxPartBytes = 32 << 20, End = -1;

    private readonly byte[] _buffer = new byte[64 << 10];
    private readonly ArrayBufferWriter<byte> _topLevel = new(), _element = new();
    private int _position, _length, _previous = '\n';
    private bool _spansLines;

    private enum Stop
    {
        Closed,
        Broken,
        AtItems,
    }

    /// <summary>The current line, from 1.</summary>
    public long Line { get; private set; } = 1;

    /// <summary>Returns the parts in order.</summary>
    /// <exception cref="InvalidDataException">The rest of the file cannot be read.</exception>
    public IEnumerable<JsonPart> Parts()
    {
        while (SkipSeparators() is not End and var first)
        {
            var (line, kind) = (Line, JsonPartKind.TopLevel);
            _topLevel.ResetWrittenCount();
            if (first == '[')
            {
                foreach (var element in Elements(JsonPartKind.Element)) yield return element;
                continue;
            }

            var stop = first == '{' ? ReadObject(_topLevel, depth: 0, line) : Stop.Broken;
            while (stop == Stop.AtItems)
            {
                foreach (var element in Elements(JsonPartKind.ScanItem)) yield return element;
                _topLevel.Write("[]"u8);
                kind = JsonPartKind.ScanResponse;
                stop = ReadObject(_topLevel, depth: 1, line);
            }

            if (stop == Stop.Broken && _spansLines) throw Malformed();
            if (first != '{')
                while (Peek() is not (End or '\n' or '\r')) Append(_topLevel, Next());

            // The lines of a response's items are left out, so it is numbered from its end.
            if (kind == JsonPartKind.ScanResponse) line = Line - _topLevel.WrittenSpan.Count((byte)'\n');
            yield return new JsonPart(line, _topLevel.WrittenMemory, kind);
        }
    }

    private IEnumerable<JsonPart> Elements(JsonPartKind kind)
    {
        Next();
        while (SkipSeparators() is not ']' and var first)
        {
            var line = Line;
            _element.ResetWrittenCount();
            if (first != '{' || ReadObject(_element, depth: 0, line) != Stop.Closed) throw Malformed();
            yield return new JsonPart(line, _element.WrittenMemory, kind);
        }

        Next();
    }

    private Stop ReadObject(ArrayBufferWriter<byte> to, int depth, long firstLine)
    {
        var (isInString, isEscaped, isIndented) = (false, false, false);
        while (Peek() is not End and var next)
        {
            if (next is '\n' or '\r')
            {
                if (isInString) return Stop.Broken;
                isIndented |= Line == firstLine && to.WrittenSpan.TrimEnd(" \t"u8).Length == 1;
            }
            else if (isInString) (isInString, isEscaped) = (isEscaped || next != '"', !isEscaped && next == '\\');
            else if (next == '"') isInString = true;
            else if (next == '[' && depth == 1 && to == _topLevel && EndsWithItems(to.WrittenSpan)) return Stop.AtItems;
            else if (next == '{' && depth > 0 && _previous is '\n' or '\r' && !isIndented) return Stop.Broken;
            else if (next is '{' or '[') depth++;
            else if (next is '}' or ']') depth--;

            _spansLines |= isIndented;
            Append(to, Next());
            if (depth == 0) return Stop.Closed;
        }

        return Stop.Broken;
    }

    // An attribute that is named Items has an object as its value, never an array.
    private bool EndsWithItems(ReadOnlySpan<byte> json) =>
        splitsScans && json.TrimEnd(" \t\r\n:"u8).EndsWith("\"Items\""u8);

    private static void Append(ArrayBufferWriter<byte> to, int next)
    {
        if (to.WrittenCount == MaxPartBytes)
            throw new InvalidDataException($"A JSON object does not end within {MaxPartBytes >> 20} MiB.");
        to.GetSpan(1)[0] = (byte)next;
        to.Advance(1);
    }

    private InvalidDataException Malformed() => new(Peek() == End
        ? "The file ends in the middle of a JSON value."
        : "This is not valid JSON, or not an item.");

    // The bytes of a byte order mark are skipped everywhere, because files get concatenated. Ctrl-Z ends DOS files.
    private int SkipSeparators()
    {
        while (Peek() is ' ' or '\t' or '\r' or '\n' or ',' or 0xEF or 0xBB or 0xBF or 0x1A) Next();
        return Peek();
    }

    private int Peek()
    {
        if (_position == _length) (_position, _length) = (0, utf8.Read(_buffer));
        return _length == 0 ? End : _buffer[_position];
    }

    // Consumes the byte that Peek has returned.
    private int Next()
    {
        int next = _buffer[_position++];
        if (next == '\r' || (next == '\n' && _previous != '\r')) Line++;
        return _previous = next;
    }
}
