using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Dynamo.Actors;

/// <summary>Reads settings one by one and remembers everything that is wrong with them.</summary>
/// <param name="config">The settings, with reference.conf behind them.</param>
/// <param name="errors">Receives one sentence for everything that is wrong.</param>
internal sealed class SettingsReader(Config config, List<string> errors)
{
    private static readonly string[] On = ["on", "true", "yes", "1"], Off = ["off", "false", "no", "0"];
    private readonly List<string> _invalidGroups = [];

    /// <summary>Warnings about the token files that were read.</summary>
    public List<TokenFileWarning> TokenFileWarnings { get; } = [];

    /// <summary>A text; "" when it is empty. Blanks and quotes around it are taken off: a variable often brings some along.</summary>
    public string Text(string key)
    {
        var text = RawText(key).Trim();
        return text is ['"', .., '"'] or ['\'', .., '\''] && text.Length > 1 ? text[1..^1].Trim() : text;
    }

    /// <summary>A text of which every character counts, but for the end of a line behind it.</summary>
    public string Secret(string key) => RawText(key).TrimEnd('\r', '\n');

    /// <summary>A text that must not be empty.</summary>
    public string Required(string key)
    {
        var text = Text(key);
        if (text.Length == 0) AddError(key, $"{key} is not set.");
        return text;
    }

    /// <summary>A file or folder; "" when none is set.</summary>
    public string File(string key)
    {
        var path = PathSetting.Read(Text(key), (config.GetValue(key) as Setting)?.Quoted ?? RawText(key).Trim(), out var error);
        if (error.Length > 0) AddError(key, $"{key} {error}");
        return path;
    }

    /// <summary>A whole number in <paramref name="min"/>..<paramref name="max"/>.</summary>
    public long Number(string key, long min, long max) => Number(key, Text(key), min, max, "");

    /// <summary>A whole number in <paramref name="min"/>..<paramref name="max"/>, or null for the word off.</summary>
    public long? NumberOrOff(string key, long min, long max)
    {
        var text = Text(key);
        // 0 is a number here.
        return Off[..^1].Any(word => Is(text, word)) ? null : Number(key, text, min, max, "off or ");
    }

    private long Number(string key, string text, long min, long max, string or)
    {
        if (Quantity.TryNumber(text, out var number) && number >= min && number <= max) return number;
        AddError(key, $"{key} is {Shown(text)}; it must be {or}a whole number from {min} to {max}.");
        return min;
    }

    /// <summary>A number of bytes in <paramref name="min"/>..<paramref name="max"/>.</summary>
    public long Size(string key, long min, long max) => Size(key, Text(key), min, max, "");

    /// <summary>A number of bytes in <paramref name="min"/>..<paramref name="max"/>, or <paramref name="auto"/> for the word auto.</summary>
    public long SizeOrAuto(string key, long min, long max, long auto)
    {
        var text = Text(key);
        return Is(text, "auto") ? auto : Size(key, text, min, max, "auto or ");
    }

    /// <summary>A number of bytes in <paramref name="min"/>..<paramref name="max"/>, or 0 for the word off.</summary>
    public long SizeOrOff(string key, long min, long max)
    {
        var text = Text(key);
        return Off.Any(word => Is(text, word)) ? 0 : Size(key, text, min, max, "off or ");
    }

    private long Size(string key, string text, long min, long max, string or)
    {
        if (Quantity.TrySize(text, out var bytes) && bytes >= min && bytes <= max) return bytes;
        var range = $"from {Quantity.ShownSize(min)} to {Quantity.ShownSize(max)}";
        AddError(key, $"{key} is {Shown(text)}; it must be {or}a size such as 512KiB or 1MiB, {range}.");
        return min;
    }

    /// <summary>A duration in <paramref name="min"/>..<paramref name="max"/>.</summary>
    public TimeSpan Duration(string key, TimeSpan min, TimeSpan max) => Duration(key, Text(key), min, max, "");

    /// <summary>A duration in <paramref name="min"/>..<paramref name="max"/>, or zero for the word off.</summary>
    public TimeSpan DurationOrOff(string key, TimeSpan min, TimeSpan max)
    {
        var text = Text(key);
        return Off[..^1].Any(word => Is(text, word)) ? TimeSpan.Zero : Duration(key, text, min, max, "off or ");
    }

    private TimeSpan Duration(string key, string text, TimeSpan min, TimeSpan max, string or)
    {
        if (Quantity.TryTime(text, out var time) && time >= min && time <= max) return time;
        var range = $"from {Quantity.ShownTime(min)} to {Quantity.ShownTime(max)}";
        AddError(key, $"{key} is {Shown(text)}; it must be {or}a duration such as 500ms or 10s, {range}.");
        return min;
    }

    /// <summary>One of a few words, in whatever case.</summary>
    public string Choice(string key, params string[] words)
    {
        var text = Text(key);
        if (Array.Find(words, word => Is(text, word)) is { } word)
        {
            // Akka's side reads some of them again.
            config.GetValue(key).NewValue(new HoconLiteral { Value = word });
            return word;
        }

        AddError(key, $"{key} is {Shown(text)}; it must be {string.Join(", ", words[..^1])} or {words[^1]}.");
        return words[0];
    }

    /// <summary>On or off.</summary>
    public bool Switch(string key)
    {
        var text = Text(key);
        if (On.Any(word => Is(text, word))) return true;
        if (!Off.Any(word => Is(text, word))) AddError(key, $"{key} is {Shown(text)}; it must be on or off.");
        return false;
    }

    /// <summary>The entries of a list, each a text or a group; one text may name several, as variables do.</summary>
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
        return [.. entries.SelectMany(entry => entry.Values is [HoconLiteral text] and not [HoconNull] ? Listed(key, text.Value.Trim()) : [entry])];
    }

    /// <summary>
    /// Names every key below <paramref name="root"/> that the reference does not have, and every group that is none.
    /// </summary>
    public void CheckKeys(string root, Config reference) =>
        CheckKeys(root, config.GetValue(root), reference.GetValue(root));

    private string RawText(string key)
    {
        var value = config.GetValue(key);
        if (value?.Values is [HoconLiteral text]) return text is HoconNull ? "" : text.Value;
        if (value is not null) AddError(key, $"{key} must be a text.");
        return "";
    }

    // Names with blanks, commas or semicolons between them, or a list as it stands in a file.
    private IReadOnlyList<HoconValue> Listed(string key, string text)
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

    // Where a group is none, its settings have nothing to be blamed for.
    private void AddError(string key, string message)
    {
        if (_invalidGroups.Exists(path => key.StartsWith(path, StringComparison.Ordinal))) return;
        Blame(config.GetValue(key), message);
    }

    private void Blame(HoconValue? value, string message)
    {
        if (errors.Count >= HoconReader.MaxErrors) return;
        if (value is Setting { Source: { } source } setting) message = source.FormatError(setting.At, message);
        if (!errors.Contains(message)) errors.Add(message);
    }

    private void CheckKeys(string path, HoconValue? actual, HoconValue known)
    {
        if (actual is null || !known.IsObject()) return;
        if (!actual.IsObject())
        {
            Blame(actual, $"{path} must be a group of settings.");
            _invalidGroups.Add(path + ".");
            return;
        }

        var names = known.GetObject().Items;
        foreach (var (name, value) in actual.GetObject().Items)
        {
            if (names.TryGetValue(name, out var expected)) CheckKeys($"{path}.{name}", value, expected);
            else Blame(value, $"{path}.{name} is not a setting; 'dynamo doctor --reference' lists all there are.");
        }
    }

    private static bool Is(string text, string word) => text.Equals(word, StringComparison.OrdinalIgnoreCase);

    private static string Shown(string text) => text.Length == 0 ? "empty" : $"\"{text}\"";
}

/// <summary>Numbers, sizes and durations as people write them.</summary>
/// <remarks>
/// The units are those of HOCON and their usual short forms, in whatever case. Differs: sizes are powers of 1024 whatever the unit is called, and a
/// duration needs one.
/// </remarks>
internal static partial class Quantity
{
    private static readonly (string Unit, long Factor, string Names)[] SizeUnits =
    [
        ("", 1, ""), ("", 1, "b byte bytes"), ("K", 1L << 10, "k kb ki kib kilobyte kilobytes kibibyte kibibytes"),
        ("M", 1L << 20, "m mb mi mib megabyte megabytes mebibyte mebibytes"), ("G", 1L << 30, "g gb gi gib gigabyte gigabytes gibibyte gibibytes"),
        ("T", 1L << 40, "t tb ti tib terabyte terabytes tebibyte tebibytes"),
    ];

    private static readonly (string Unit, decimal Ticks, string Names)[] TimeUnits =
    [
        ("ns", 0.01m, "ns nano nanos nanosecond nanoseconds"), ("us", TimeSpan.TicksPerMicrosecond, "us \u00b5s \u03bcs micro micros microsecond microseconds"),
        ("ms", TimeSpan.TicksPerMillisecond, "ms msec msecs milli millis millisecond milliseconds"),
        ("s", TimeSpan.TicksPerSecond, "s sec secs second seconds"), ("m", TimeSpan.TicksPerMinute, "m min mins minute minutes"),
        ("h", TimeSpan.TicksPerHour, "h hr hrs hour hours"), ("d", TimeSpan.TicksPerDay, "d day days"), ("w", 7 * TimeSpan.TicksPerDay, "w week weeks"),
    ];

    /// <summary>A whole number: 8098, 1_000_000, 1e6.</summary>
    public static bool TryNumber(string text, out long number)
    {
        number = 0;
        if (!TryDecimal(text, out var read) || read != decimal.Truncate(read) || decimal.Abs(read) > long.MaxValue) return false;
        number = (long)read;
        return true;
    }

    /// <summary>A number of bytes, with a unit or without.</summary>
    public static bool TrySize(string text, out long bytes)
    {
        bytes = 0;
        if (!TrySplit(text, out var number, out var name)) return false;
        var factor = Array.Find(SizeUnits, unit => Names(unit.Names, name)).Factor;
        if (factor == 0 || number > long.MaxValue / factor) return false;
        bytes = (long)(number * factor);
        return true;
    }

    /// <summary>A duration with its unit, or as hours:minutes:seconds.</summary>
    public static bool TryTime(string text, out TimeSpan time)
    {
        if (ClockPattern().IsMatch(text)) return TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out time);
        time = default;
        if (!TrySplit(text, out var number, out var name)) return false;
        var ticks = Array.Find(TimeUnits, unit => Names(unit.Names, name)).Ticks;
        if (ticks == 0 || number > TimeSpan.MaxValue.Ticks / ticks) return false;
        time = TimeSpan.FromTicks((long)(number * ticks));
        return true;
    }

    /// <summary>A size as a sentence shows it.</summary>
    public static string ShownSize(long bytes)
    {
        if (bytes == 0) return "0";
        if (bytes == 1) return "1 byte";
        var unit = SizeUnits.Last(u => bytes % u.Factor == 0 && bytes >= u.Factor);
        return unit.Factor == 1 ? $"{bytes} bytes" : $"{bytes / unit.Factor}{unit.Unit}iB";
    }

    /// <summary>A duration as a sentence shows it.</summary>
    public static string ShownTime(TimeSpan time)
    {
        if (time == TimeSpan.Zero) return "0s";
        var unit = TimeUnits[..^1].Last(u => time.Ticks % u.Ticks == 0 && time.Ticks >= u.Ticks);
        return $"{time.Ticks / unit.Ticks:0}{unit.Unit}";
    }

    private static bool Names(string names, string name) =>
        names.Split(' ').Contains(name, StringComparer.OrdinalIgnoreCase);

    private static bool TrySplit(string text, out decimal number, out string unit)
    {
        var match = NumberAndUnit().Match(text);
        unit = match.Groups["unit"].Value;
        number = 0;
        return match.Success && TryDecimal(match.Groups["number"].Value, out number);
    }

    // What tools write for large numbers has an exponent.
    private static bool TryDecimal(string text, out decimal number)
    {
        number = 0;
        return NumberPattern().IsMatch(text)
            && decimal.TryParse(text.Replace("_", "", StringComparison.Ordinal), NumberStyles.Float, CultureInfo.InvariantCulture, out number);
    }

    [GeneratedRegex(@"^[+-]?[0-9]{1,20}(_[0-9]{1,20}){0,8}(\.[0-9]{1,20})?([eE][+]?[0-9]{1,2})?\z")]
    private static partial Regex NumberPattern();

    [GeneratedRegex(@"^(?<number>[0-9][0-9_]*(\.[0-9]+)?([eE][+]?[0-9]{1,2})?)\s*(?<unit>[a-zA-Z\u00b5\u03bc]*)\z")]
    private static partial Regex NumberAndUnit();

    [GeneratedRegex(@"^[0-9]{1,2}:[0-5][0-9]:[0-5][0-9](\.[0-9]{1,7})?\z")]
    private static partial Regex ClockPattern();
}
