using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>Reads typed settings and collects all validation errors.</summary>
/// <param name="config">The user's settings, merged with reference.conf.</param>
/// <param name="errors">Receives one message per error.</param>
internal sealed partial class SettingsReader(Config config, List<string> errors)
{
    private static readonly string[] On = ["on", "true", "yes", "1"], OffWords = ["off", "false", "no"], Off = [.. OffWords, "0"];
    private readonly List<string> _invalidSections = [];
    private readonly HashSet<string> _locatedErrors = [];

    /// <summary>The tokens of the files that are pipes, by path. A reload must not open those again.</summary>
    public Dictionary<string, string[]> PipedTokens { get; init; } = [];

    /// <summary>Warnings about the token files that were read.</summary>
    public List<TokenFileWarning> TokenFileWarnings { get; } = [];

    /// <summary>Warnings about settings that do not have the effect that the user would expect.</summary>
    public List<string> Warnings { get; } = [];

    /// <inheritdoc cref="HoconReader.UnsetFields"/>
    public Dictionary<HoconObject, HashSet<string>> UnsetFields { get; init; } = [];

    /// <summary>Reads a string without surrounding whitespace and quotes, which environment variables often have.</summary>
    public string Text(string key)
    {
        var text = RawText(key).Trim();
        return text is ['"', .., '"'] or ['\'', .., '\''] && text.Length > 1 ? text[1..^1].Trim() : text;
    }

    /// <summary>Reads a string without validating it; "" if the setting is missing or is not a string.</summary>
    public string Peek(string key) =>
        Find(key)?.Values is [HoconLiteral text and not HoconNull] ? text.Value.Trim() : "";

    /// <summary>Returns whether a file or the command line assigns a setting.</summary>
    public bool IsSet(string key) =>
        Find(key) is Setting { Source: not { IsFile: false, Name: HoconReader.ReferenceName } };

    /// <summary>Adds a warning, with the location of its setting.</summary>
    public void Warn(string key, string message)
    {
        if (Warnings.Count >= HoconReader.MaxErrors) return;
        Warnings.Add(Find(key) is Setting { Source: { IsFile: true } source } setting
            ? source.FormatError(setting.At, message, showsLine: false)
            : message);
    }

    /// <summary>Reads a string verbatim, except for trailing line breaks.</summary>
    public string Secret(string key) => RawText(key).TrimEnd('\r', '\n');

    /// <summary>Reads a string that must not be empty.</summary>
    public string Required(string key)
    {
        var text = Text(key);
        if (text.Length == 0) AddError(key, $"{key} is not set.");
        return text;
    }

    /// <summary>Reads and expands the path of a file or directory; "" if it is unset or invalid.</summary>
    public string File(string key)
    {
        var unexpanded = (config.GetValue(key) as Setting)?.Unexpanded ?? RawText(key).Trim();
        if (PathSetting.Expand(Text(key), unexpanded, out var path) is { } error) AddError(key, $"{key} {error.Message}");
        return path;
    }

    /// <summary>Reads an integer in <paramref name="min"/>..<paramref name="max"/>.</summary>
    public long Number(string key, long min, long max, string keyword = "")
    {
        var text = Text(key);
        if (Quantity.TryParseInteger(text, out var number) && number >= min && number <= max) return number;
        AddError(key, $"{key} is {Display(text)}; it must be {keyword}an integer from {min} to {max}.");
        return min;
    }

    /// <summary>Reads an integer in <paramref name="min"/>..<paramref name="max"/>; null for <c>off</c>.</summary>
    /// <remarks>"0" is a valid number, so it does not mean off.</remarks>
    public long? NumberOrOff(string key, long min, long max) =>
        IsAny(Text(key), OffWords) ? null : Number(key, min, max, "off or ");

    /// <summary>Reads a size in bytes in <paramref name="min"/>..<paramref name="max"/>.</summary>
    public long Size(string key, long min, long max, string keyword = "")
    {
        var text = Text(key);
        if (Quantity.TryParseSize(text, out var bytes) && bytes >= min && bytes <= max) return bytes;
        var range = $"from {Quantity.FormatSize(min)} to {Quantity.FormatSize(max)}";
        AddError(key, $"{key} is {Display(text)}; it must be {keyword}a size such as 512KiB or 1MiB, {range}.");
        return min;
    }

    /// <summary>Reads a size in bytes; <paramref name="auto"/> for <c>auto</c>.</summary>
    public long SizeOrAuto(string key, long min, long max, long auto) =>
        Is(Text(key), "auto") ? auto : Size(key, min, max, "auto or ");

    /// <summary>Reads a size in bytes in <paramref name="min"/>..<paramref name="max"/>; 0 for <c>off</c>.</summary>
    public long SizeOrOff(string key, long min, long max) =>
        IsAny(Text(key), Off) ? 0 : Size(key, min, max, "off or ");

    /// <summary>Reads a duration in <paramref name="min"/>..<paramref name="max"/>.</summary>
    public TimeSpan Duration(string key, TimeSpan min, TimeSpan max, string keyword = "")
    {
        var text = Text(key);
        if (Quantity.TryParseDuration(text, out var time) && time >= min && time <= max) return time;
        var range = $"from {Quantity.FormatDuration(min)} to {Quantity.FormatDuration(max)}";
        AddError(key, $"{key} is {Display(text)}; it must be {keyword}a duration such as 500ms or 10s, {range}.");
        return min;
    }

    /// <summary>Reads a duration in <paramref name="min"/>..<paramref name="max"/>; zero for <c>off</c>.</summary>
    public TimeSpan DurationOrOff(string key, TimeSpan min, TimeSpan max) =>
        IsAny(Text(key), OffWords) ? TimeSpan.Zero : Duration(key, min, max, "off or ");

    /// <summary>Reads one of the given keywords, ignoring case.</summary>
    public string Choice(string key, params string[] words)
    {
        var text = Text(key);
        if (Array.Find(words, word => Is(text, word)) is { } word)
        {
            // Normalize the case, because the logger reads its settings from the configuration again.
            config.GetValue(key).NewValue(new HoconLiteral { Value = word });
            return word;
        }

        AddError(key, $"{key} is {Display(text)}; it must be {string.Join(", ", words[..^1])} or {words[^1]}.");
        return words[0];
    }

    /// <summary>Reads a boolean.</summary>
    public bool Switch(string key, string keyword = "")
    {
        var text = Text(key);
        if (IsAny(text, On)) return true;
        if (!IsAny(text, Off)) AddError(key, $"{key} is {Display(text)}; it must be {keyword}on or off.");
        return false;
    }

    /// <summary>Reads a boolean, or <c>auto</c> for the given value.</summary>
    public bool SwitchOrAuto(string key, bool auto) => Is(Text(key), "auto") ? auto : Switch(key, "auto, ");

    /// <summary>Reads a list of strings or objects. One string, such as a variable, may hold several entries.</summary>
    public IReadOnlyList<HoconValue> Entries(string key)
    {
        var value = config.GetValue(key);
        if (value?.GetObject() is not null) AddError(key, $"{key} must be a list, such as [\"a\", \"b\"].");
        IReadOnlyList<HoconValue> entries = value?.Values switch
        {
            [HoconArray list] => list,
            [HoconLiteral] => [value],
            _ => [],
        };
        return [.. entries.SelectMany(entry => entry.Values is [HoconLiteral text] and not [HoconNull] ? ParseList(key, text.Value.Trim()) : [entry])];
    }

    /// <summary>Reads a list of node names.</summary>
    public IReadOnlyList<NodeId> NodeNames(string key)
    {
        List<NodeId> nodes = [];
        foreach (var name in Entries(key).Select(static entry => entry.GetString()?.Trim() ?? ""))
        {
            if (NodeId.TryParse(name, out var node)) nodes.Add(node);
            else AddError(key, $"{key} has the entry \"{name}\"; it must be the name of a member, such as node3.");
        }

        // Settings are compared by reference, and the empty array is shared.
        return nodes.Count == 0 ? Array.Empty<NodeId>() : nodes;
    }

    /// <summary>Returns the names in a section.</summary>
    public IEnumerable<string> KeysOf(string key) => config.GetValue(key)?.GetObject()?.Items.Keys.ToArray() ?? [];

    /// <summary>Returns whether <see cref="CheckKeys(string, Config)"/> rejected a section that contains the key.</summary>
    public bool IsInInvalidSection(string key) =>
        _invalidSections.Exists(section => key.StartsWith(section, StringComparison.Ordinal));

    /// <summary>Reports unknown keys under <paramref name="root"/>, and sections that are not objects.</summary>
    public void CheckKeys(string root, Config reference) =>
        CheckKeys(root, config.GetValue(root), reference.GetValue(root));

    /// <summary>Reads each entry of a list, and adds the entry's line to the errors that this reports.</summary>
    public List<T> ReadEntries<T>(string key, Func<HoconValue, IEnumerable<T>> read)
    {
        List<T> all = [];
        foreach (var entry in Entries(key))
        {
            var before = errors.Count;
            all.AddRange(read(entry));
            for (var i = before; i < errors.Count; i++) Locate(i, entry);
        }

        return all;
    }

    /// <summary>Gives each error without a line that of the first setting that it names and a file sets.</summary>
    public void LocateErrors()
    {
        for (var i = 0; i < errors.Count; i++)
            foreach (Match key in SettingName().Matches(errors[i])) Locate(i, Find(key.Value));
    }

    [GeneratedRegex(@"dynamo(\.[a-z0-9-]+)+")]
    private static partial Regex SettingName();

    /// <summary>Returns a setting or a section, or null.</summary>
    public HoconValue? Find(string key) => key.Split('.').Aggregate(
        (HoconValue?)config.Root, static (value, name) => value?.GetObject()?.Items.GetValueOrDefault(name));

    // The line itself is not shown, because a misspelled field can hold a secret.
    private void Locate(int error, HoconValue? value)
    {
        if (error < HoconReader.MaxErrors && !_locatedErrors.Contains(errors[error])
            && value is Setting { Source: { IsFile: true } source } setting)
            _locatedErrors.Add(errors[error] = source.FormatError(setting.At, errors[error], showsLine: false));
    }

    private string RawText(string key)
    {
        var value = config.GetValue(key);
        if (value?.Values is [HoconLiteral text]) return text is HoconNull ? "" : text.Value;
        if (value is not null) AddError(key, $"{key} must be a string.");
        return "";
    }

    // Parses a HOCON list, or entries separated by whitespace, commas or semicolons.
    private IReadOnlyList<HoconValue> ParseList(string key, string text)
    {
        if (text is not ['[' or '{' or '"', ..])
            return [.. text.Split([',', ';', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Select(static name => new HoconValue([new HoconLiteral { Value = name.Trim('\'') }]))];
        try
        {
            var value = HoconReader.ValueOf(new HoconSource(key, text[0] == '[' ? text : $"[{text}]"));
            return [.. value.GetArray()];
        }
        catch (HoconException fault)
        {
            AddError(key, fault.Message);
            return [];
        }
    }

    /// <summary>Adds an error, unless the setting's section has already been reported as not being an object.</summary>
    public void AddError(string key, string message)
    {
        if (!IsInInvalidSection(key)) AddErrorAt(config.GetValue(key), message);
    }

    private void AddErrorAt(HoconValue? value, string message)
    {
        if (errors.Count >= HoconReader.MaxErrors) return;
        if (value is Setting { Source: { } source } setting) message = source.FormatError(setting.At, message);
        _locatedErrors.Add(message);
        if (!errors.Contains(message)) errors.Add(message);
    }

    private void CheckKeys(string path, HoconValue? actual, HoconValue known)
    {
        if (actual is null || !known.IsObject()) return;
        if (!actual.IsObject())
        {
            AddErrorAt(actual, $"{path} must be an object.");
            _invalidSections.Add(path + ".");
            return;
        }

        if (path == RegionSetting.PeersKey) return;
        var names = known.GetObject().Items;
        foreach (var (name, value) in actual.GetObject().Items)
        {
            if (names.TryGetValue(name, out var expected)) CheckKeys($"{path}.{name}", value, expected);
            else AddErrorAt(value, BucketSetting.AdviceFor(name) is { } advice
                ? $"{path}.{name} is not a setting. {advice}"
                : $"{path}.{name} is not a setting; 'dynamo doctor --reference' lists all settings.");
        }
    }

    private static bool Is(string text, string word) => text.Equals(word, StringComparison.OrdinalIgnoreCase);

    private static bool IsAny(string text, string[] words) => words.Contains(text, StringComparer.OrdinalIgnoreCase);

    private static string Display(string text) => text.Length == 0 ? "empty" : $"\"{text}\"";
}
