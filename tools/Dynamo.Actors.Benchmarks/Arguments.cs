using System.Globalization;

namespace Dynamo.Actors.Benchmarks;

/// <summary>
/// Parses "--name value" options. "--name=value" arguments only mark the process for cleanup and are ignored.
/// </summary>
internal sealed class Arguments(string[] args)
{
    private readonly Dictionary<string, string> _options = args
        .Select((name, i) => (name, Value: i + 1 < args.Length ? args[i + 1] : ""))
        .Where(static o => o.name.StartsWith("--", StringComparison.Ordinal) && !o.name.Contains('=', StringComparison.Ordinal))
        .ToDictionary(static o => o.name, static o => o.Value);

    /// <summary>Returns a required option.</summary>
    /// <exception cref="UsageException">The option is missing.</exception>
    public string Text(string name) => _options.TryGetValue(name, out var text) ? text : throw new UsageException($"{name} is missing.");

    /// <summary>Returns an option or its default.</summary>
    public string Text(string name, string defaultValue) => _options.GetValueOrDefault(name, defaultValue);

    /// <summary>Returns the items of a required comma-separated option.</summary>
    public string[] List(string name) => Text(name).Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Returns whether an option is present.</summary>
    public bool Has(string name) => _options.ContainsKey(name);

    /// <summary>Returns a required integer option.</summary>
    public long Number(string name) => Parsed(name, Text(name));

    /// <summary>Returns an integer option or its default.</summary>
    public long Number(string name, long defaultValue) => _options.TryGetValue(name, out var text) ? Parsed(name, text) : defaultValue;

    private static long Parsed(string name, string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number : throw new UsageException($"{name} is '{text}', which is not an integer.");
}

/// <summary>An invalid command line.</summary>
internal sealed class UsageException(string message) : Exception(message);
