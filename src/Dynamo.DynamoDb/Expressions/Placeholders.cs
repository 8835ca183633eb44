using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>A request's ExpressionAttributeNames and ExpressionAttributeValues, and which of them were used.</summary>
internal sealed class Placeholders
{
    public const string NamesParameter = "ExpressionAttributeNames";
    public const string ValuesParameter = "ExpressionAttributeValues";

    private const int MaxKeyLength = 255;
    private const int MaxTotalBytes = ValueReader.MaxOperandBytes;

    private readonly Dictionary<string, byte[]> _names = [];
    private readonly Dictionary<string, Constant> _values = [];
    private readonly HashSet<string> _used = [];
    private int _totalBytes;

    /// <summary>Reads and validates the two parameters, either of which may be absent.</summary>
    public Placeholders(JsonElement? names, JsonElement? values)
    {
        foreach (var (key, json) in Entries(names, NamesParameter, TokenKind.Name))
        {
            var name = JsonInput.Utf8Text(json).ToArray();
            if (name.Length == 0) throw InvalidValue(NamesParameter, "Empty attribute name", key);
            ValueReader.CheckName(name.Length);
            Count(NamesParameter, key.Length + name.Length);
            _names[key] = name;
        }

        var reader = ValueReader.ForOperands(ValuesParameter);
        foreach (var (key, json) in Entries(values, ValuesParameter, TokenKind.Value))
        {
            var value = ReadValue(reader, key, json);
            Count(ValuesParameter, key.Length + value.Size);
            _values[key] = new Constant(value);
        }
    }

    /// <summary>Returns the UTF-8 name for a placeholder such as <c>#n</c>, or null if it is not defined.</summary>
    public byte[]? UseName(string key)
    {
        _used.Add(key);
        return _names.GetValueOrDefault(key);
    }

    /// <summary>Returns the value for a placeholder such as <c>:v</c>, or null if it is not defined.</summary>
    public Constant? UseValue(string key)
    {
        _used.Add(key);
        return _values.GetValueOrDefault(key);
    }

    /// <summary>Rejects placeholders that no expression has used.</summary>
    public void CheckAllUsed()
    {
        CheckUsed(NamesParameter, _names.Keys);
        CheckUsed(ValuesParameter, _values.Keys);
    }

    private static List<(string Key, JsonElement Json)> Entries(JsonElement? map, string parameter, TokenKind kind)
    {
        if (map is not { } json) return [];
        var entries = new List<(string, JsonElement)>(1);
        foreach (var member in JsonInput.Members(json))
        {
            var key = member.Name;
            if (key.Length > MaxKeyLength)
            {
                throw ApiException.Validation($"{parameter} contains invalid key: The expression attribute map "
                    + $"contains a key that is too long; size of key: {key.Length}");
            }

            if (!Lexer.IsToken(key, kind))
                throw ApiException.Validation($"{parameter} contains invalid key: Syntax error; key: \"{key}\"");
            entries.Add((key, member.Value));
        }

        return entries.Count > 0 ? entries : throw ApiException.Validation($"{parameter} must not be empty");
    }

    private static AttributeValue ReadValue(ValueReader reader, string key, JsonElement json)
    {
        try
        {
            return reader.Read(json);
        }
        catch (ApiException error) when (error.Code == "ValidationException" && !reader.IsExhausted)
        {
            throw InvalidValue(ValuesParameter, error.Message, key);
        }
    }

    private static ApiException InvalidValue(string parameter, string reason, string key) =>
        ApiException.Validation($"{parameter} contains invalid value: {reason} for key {key}");

    private void Count(string parameter, int bytes)
    {
        _totalBytes += bytes;
        if (_totalBytes > MaxTotalBytes) throw ApiException.Validation($"{parameter} exceeds max size");
    }

    private void CheckUsed(string parameter, IEnumerable<string> keys)
    {
        if (_used.IsSupersetOf(keys)) return;
        var unused = string.Join(", ", keys.Except(_used));
        throw ApiException.Validation($"Value provided in {parameter} unused in expressions: keys: {{{unused}}}");
    }
}
