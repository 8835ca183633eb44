using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration.Hocon;

namespace Dynamo.Actors;

/// <summary>Reads a text of HOCON into Akka's model of a configuration, references still to be resolved.</summary>
/// <remarks>
/// <code>
/// fields  :=  { field | include }             ended by the text or by }, with commas or not
/// field   :=  name { . name } ( group | ( = | : | += ) value )
/// value   :=  { group | [ values ] | "text" | """text""" | ${name} | $NAME | text }    on one line
/// </code>
/// Akka's parser accepts unbalanced brackets, loops forever on some input, and does not report line numbers.
/// Source: github.com/lightbend/config, HOCON.md.
/// Differs: comments may be /* … */; a text without quotes may hold : and \ and other signs, so that addresses and paths need none.
/// </remarks>
/// <param name="source">The text.</param>
/// <param name="include">Adds the fields of another file to a group: its name, and where this one names it; null for a value from outside, in which
/// <c>${...}</c> means nothing either.</param>
/// <param name="depth">How many groups and lists it is in already.</param>
internal sealed partial class HoconParser(HoconSource source, Action<HoconParser, string, int, HoconObject>? include, int depth = 0)
{
    /// <summary>The nesting limit for objects and lists, which bounds recursion.</summary>
    private const int MaxDepth = 100;

    private readonly string _text = source.Text;
    private readonly bool _resolves = include is not null;
    private int _at;

    /// <summary>The text that is read.</summary>
    public HoconSource Source => source;

    /// <summary>How many groups and lists are open now.</summary>
    public int Depth { get; private set; } = depth;

    /// <summary>Reads all of it into a group.</summary>
    /// <exception cref="HoconException">It is not sound.</exception>
    public void ReadInto(HoconObject group)
    {
        SkipSpace();
        var hasBraces = Take("{");
        Fields(group, hasBraces ? _at - 1 : -1);
        SkipSpace();
        if (hasBraces && _at < _text.Length) throw SyntaxError(_at, "nothing may follow the brace that closes the file.");
    }

    /// <summary>Reads all of it as one value.</summary>
    /// <exception cref="HoconException">It is not sound.</exception>
    public void ReadInto(Setting setting)
    {
        Value(setting);
        SkipSpace();
        if (_at < _text.Length) throw SyntaxError(_at, "nothing may follow here.");
    }

    [GeneratedRegex("""\Ginclude\s+(?:(?<kind>\w+)\s*\(\s*)*(?<quote>")""")]
    private static partial Regex Include();

    [GeneratedRegex(@"\G[^\s.""{}\[\]:=,#+]+(?:[ \t]+[^\s.""{}\[\]:=,#+/]+)*")]
    private static partial Regex PlainName();

    private void Fields(HoconObject group, int openedAt)
    {
        while (true)
        {
            SkipSpace(alsoCommas: true);
            if (_at == _text.Length && openedAt < 0) return;
            if (_at == _text.Length) throw SyntaxError(openedAt, "{ is never closed.");
            if (_text[_at] == '}' && openedAt < 0) throw SyntaxError(_at, "} closes nothing.");
            if (Take("}")) return;
            if (Include().Match(_text, _at) is { Success: true } match) IncludeFile(match, group);
            else Field(group);
        }
    }

    private void IncludeFile(Match match, HoconObject group)
    {
        var start = _at;
        foreach (Capture kind in match.Groups["kind"].Captures)
            if (kind.Value is not ("required" or "file")) throw SyntaxError(kind.Index, $"{kind.Value}(…) cannot be included; a file can.");
        _at = match.Groups["quote"].Index;
        Quoted(out var file);
        for (var i = match.Groups["kind"].Captures.Count; i > 0; i--)
        {
            SkipSpace();
            if (!Take(")")) throw SyntaxError(start, "( is never closed.");
        }

        if (include is null) throw SyntaxError(start, "nothing can be included here.");
        include(this, file, start, group);
    }

    private void Field(HoconObject group)
    {
        var (start, levels) = (_at, 0);
        Setting setting;
        while (true)
        {
            setting = Setting.In(group, Name());
            (setting.Source, setting.At) = (source, start);
            SkipSpace();
            if (!Take(".")) break;
            EnterLevel(start);
            levels++;
            group = setting.AsGroup();
            SkipSpace();
        }

        if (_at < _text.Length && _text[_at] == '{') Value(setting);
        else if (Take("+=")) Append(setting, start);
        else if (Take("=") || Take(":")) Value(setting);
        else throw SyntaxError(start, $"= or {{ is missing behind {Excerpt(start)}.");
        Depth -= levels;
    }

    private string Name()
    {
        if (_at < _text.Length && _text[_at] == '"')
        {
            Quoted(out var quoted);
            return quoted;
        }

        if (PlainName().Match(_text, _at) is not { Success: true } name)
            throw SyntaxError(_at, _at < _text.Length ? $"{_text[_at]} stands where a setting's name belongs." : "a setting's name is missing.");
        _at += name.Length;
        return name.Value;
    }

    private void Append(Setting setting, int start)
    {
        var more = new Setting { Source = source, At = start };
        Value(more);
        setting.AppendValue(new HoconArray { more });
    }

    private void Value(Setting setting, bool isEntry = false)
    {
        var start = _at;
        SkipSpace();
        var isBelow = _text.AsSpan(start, _at - start).ContainsAny('\r', '\n');
        if (!isEntry && _at < _text.Length && _text[_at] == '{')
        {
            // A group that is said again adds to what it was.
            ReadGroup(setting.AsGroup());
            return;
        }

        var before = setting.Values.ToArray();
        List<IHoconElement> pieces = [];
        setting.Quoted = null;
        while (true)
        {
            var blank = _at;
            SkipBlanks();
            var between = pieces.Count == 0 ? "" : _text[blank.._at];
            if (AtEndOfValue() || (pieces is [.., HoconObject or HoconArray] && _text[_at] is not ('[' or '$'))) break;
            if (pieces is [.., HoconLiteral or HoconReference] && between.Length > 0) pieces.Add(new HoconLiteral { Value = between });
            if (_text[_at] == '{') pieces.Add(ReadGroup(new HoconObject()));
            else if (_text[_at] == '[') pieces.Add(ReadList());
            else if (_text[_at] == '"') pieces.AddRange(QuotedValue(setting, isWhole: pieces.Count == 0));
            else if (Reference() is { } reference) pieces.Add(reference);
            else pieces.Add(Plain(isBelow ? start : -1));
        }

        foreach (var reference in pieces.OfType<HoconReference>()) reference.Before = before;
        if (pieces.Count == 0) pieces.Add(new HoconLiteral { Value = "" });
        setting.Clear();
        setting.Values.AddRange(pieces);
    }

    private HoconObject ReadGroup(HoconObject group)
    {
        EnterLevel(_at);
        Fields(group, _at++);
        Depth--;
        return group;
    }

    private HoconArray ReadList()
    {
        EnterLevel(_at);
        var (start, list) = (_at++, new HoconArray());
        while (true)
        {
            SkipSpace(alsoCommas: true);
            if (_at == _text.Length) throw SyntaxError(start, "[ is never closed.");
            if (Take("]")) break;
            if (_text[_at] == '}') throw SyntaxError(_at, "} closes nothing.");
            var entry = new Setting { Source = source, At = _at };
            Value(entry, isEntry: true);
            list.Add(entry);
        }

        Depth--;
        return list;
    }

    private void EnterLevel(int at)
    {
        if (++Depth > MaxDepth) throw SyntaxError(at, $"groups and lists are more than {MaxDepth} deep.");
    }

    private HoconException SyntaxError(int at, string message) => new(source.FormatError(at, message));

    private string Excerpt(int start)
    {
        var shown = _text[start..Math.Min(_at, start + 40)].Trim();
        return shown.Split('\n')[0].TrimEnd();
    }

    // Blanks, comments, and texts with and without quotes.

    // A Windows drive or UNC path. Its backslashes are literal unless they are doubled.
    [GeneratedRegex("""\G(?:[A-Za-z]:\\(?!\\)|\\\\[^\\"\s]+\\(?!\\))[^"\r\n]*""")]
    private static partial Regex WindowsPath();

    [GeneratedRegex(@"\G\$(?:\{(?<optional>\?)?\s*(?<name>[\w.-]+)\s*\}|(?<name>[A-Za-z_]\w*))")]
    private static partial Regex ReferencePattern();

    // Padding of BASE64 at the end of a text.
    [GeneratedRegex(@"\G={1,2}(?=[ \t]*(?:[\r\n,}\]#]|//|$))")]
    private static partial Regex Padding();

    private static bool IsSpace(char c) => char.IsWhiteSpace(c) || c == '\ufeff';

    private bool Take(string sign)
    {
        if (string.CompareOrdinal(_text, _at, sign, 0, sign.Length) != 0) return false;
        _at += sign.Length;
        return true;
    }

    private bool StartsWith(string sign) => string.CompareOrdinal(_text, _at, sign, 0, sign.Length) == 0;

    // Blanks, ends of lines and comments; commas too, where there may be any number.
    private void SkipSpace(bool alsoCommas = false)
    {
        while (_at < _text.Length)
        {
            if (IsSpace(_text[_at]) || (alsoCommas && _text[_at] == ',')) _at++;
            else if (_text[_at] == '#' || StartsWith("//")) SkipLine();
            else if (!SkipInnerComment()) return;
        }
    }

    // What may stand between the pieces of a value.
    private void SkipBlanks()
    {
        while (_at < _text.Length)
        {
            if (IsSpace(_text[_at]) && _text[_at] is not ('\r' or '\n')) _at++;
            else if (!SkipInnerComment()) return;
        }
    }

    private void SkipLine()
    {
        while (_at < _text.Length && _text[_at] is not ('\r' or '\n')) _at++;
    }

    private bool SkipInnerComment()
    {
        if (!StartsWith("/*")) return false;
        var end = _text.IndexOf("*/", _at + 2, StringComparison.Ordinal);
        if (end < 0) throw SyntaxError(_at, "/* is never closed.");
        _at = end + 2;
        return true;
    }

    private bool AtEndOfValue() => _at == _text.Length || _text[_at] is '\r' or '\n' or ',' or '}' or ']' or '#' || StartsWith("//");

    private HoconReference? Reference()
    {
        if (!_resolves || _text[_at] != '$' || ReferencePattern().Match(_text, _at) is not { Success: true } match) return null;
        var at = _at;
        _at += match.Length;
        return new HoconReference(match.Groups["name"].Value, match.Groups["optional"].Success, source, at);
    }

    // A text without quotes, up to a blank or what else ends it.
    private HoconLiteral Plain(int noValueAt)
    {
        var start = _at;
        if (_resolves && StartsWith("${")) throw SyntaxError(_at, "${...} must name a setting or a variable, and nothing else.");
        if (_text[_at] is '\u201c' or '\u201d' or '\u201e') throw SyntaxError(_at, $"{_text[_at]} is no quotation mark here; \" is.");
        while (!AtEndOfValue() && !IsSpace(_text[_at]) && _text[_at] is not ('{' or '[' or '"') && !(_resolves && StartsWith("${")))
        {
            if (Padding().Match(_text, _at) is { Success: true } padding && _at > start)
            {
                _at += padding.Length;
                break;
            }

            // These characters are HOCON syntax, so a comma or line break is probably missing.
            if (_text[_at] == '=' || (_text[_at] == ':' && (_at + 1 == _text.Length || IsSpace(_text[_at + 1]))))
                throw noValueAt >= 0 ? SyntaxError(noValueAt, "a value is missing.") : SyntaxError(_at, $"{_text[_at]} cannot stand in a text without quotes.");
            _at++;
        }

        if (_at < _text.Length && _text[_at] is '{' or '[')
            throw SyntaxError(_at, $"{_text[_at]} cannot stand in a text without quotes.");
        if (_at > start && _text[_at - 1] == ':' && StartsWith("//")) throw SyntaxError(_at, "// begins a comment; an address with // needs quotes.");
        var text = _text[start.._at];
        RejectInvalidUtf8(start, text);
        return text == "null" ? new HoconNull() : new HoconLiteral { Value = text };
    }

    private List<IHoconElement> QuotedValue(Setting setting, bool isWhole)
    {
        var pieces = Quoted(out var literally);
        if (isWhole && pieces.Any(static piece => piece is HoconReference)) setting.Quoted = literally;
        return pieces;
    }

    // Reads a quoted string. Unlike standard HOCON, ${...} is substituted, except in triple quotes.
    private List<IHoconElement> Quoted(out string literally)
    {
        var start = _at;
        if (Take("\"\"\""))
        {
            var end = _text.IndexOf("\"\"\"", _at, StringComparison.Ordinal);
            if (end < 0) throw SyntaxError(start, "a text in quotes is never closed.");
            literally = _text[_at..end];
            _at = end + 3;
            return [new HoconLiteral { Value = literally }];
        }

        _at++;
        if (WindowsPath().Match(_text, _at) is { Success: true } path && path.Index + path.Length < _text.Length && _text[path.Index + path.Length] == '"')
        {
            _at += path.Length + 1;
            literally = path.Value;
            return [new HoconLiteral { Value = literally }];
        }

        List<IHoconElement> pieces = [];
        var (text, all) = (new StringBuilder(), new StringBuilder());
        while (true)
        {
            if (_at == _text.Length || _text[_at] is '\r' or '\n') throw SyntaxError(start, "a text in quotes is never closed.");
            if (Take("\"")) break;
            if (StartsWith("${") && Reference() is { } reference)
            {
                if (text.Length > 0) pieces.Add(new HoconLiteral { Value = text.ToString() });
                all.Append(_text, reference.At, _at - reference.At);
                text.Clear();
                pieces.Add(reference);
                continue;
            }

            var c = _text[_at] == '\\' ? Escaped() : _text[_at++];
            text.Append(c);
            all.Append(c);
        }

        literally = all.ToString();
        RejectInvalidUtf8(start, literally);
        if (text.Length > 0 || pieces.Count == 0) pieces.Add(new HoconLiteral { Value = text.ToString() });
        return pieces;
    }

    private char Escaped()
    {
        var start = _at;
        var sign = _at + 1 < _text.Length ? _text[_at + 1] : ' ';
        _at += 2;
        switch (sign)
        {
            case '"' or '\\' or '/': return sign;
            case 'b': return '\b';
            case 'f': return '\f';
            case 'n': return '\n';
            case 'r': return '\r';
            case 't': return '\t';
            case 'u' when _at + 4 <= _text.Length
                && ushort.TryParse(_text.AsSpan(_at, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code):
                _at += 4;
                return (char)code;
            default: throw SyntaxError(start, $"\\{sign} means nothing; a backslash in quotes is written \\\\, and / does for it in a path.");
        }
    }

    private void RejectInvalidUtf8(int start, string text)
    {
        if (text.Contains('\ufffd', StringComparison.Ordinal)) throw SyntaxError(start, "this is not UTF-8; save the file as UTF-8.");
    }
}

/// <summary>Writes HOCON.</summary>
internal static class HoconText
{
    /// <summary>A text in quotes, whatever is in it.</summary>
    public static string Quote(string text) =>
        $"\"{text.Replace("\\", @"\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
}
