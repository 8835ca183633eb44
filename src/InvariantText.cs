using System.Globalization;
using System.Text;

namespace System.Runtime.CompilerServices;

/// <summary>Formats every interpolated string in the including project with the invariant culture.</summary>
/// <remarks>
/// The compiler prefers a project's own type of this name to the framework's, which uses the thread's culture (Swedish
/// writes a minus as U+2212). Our paths, queries, headers, settings and messages must be the same on every machine.
/// Source: C# 10, "Improved interpolated strings"; every method is one that the compiler looks for.
/// </remarks>
[InterpolatedStringHandler]
internal readonly ref struct DefaultInterpolatedStringHandler
{
    private const int EstimatedValueLength = 11, MaxSpareCapacity = 1024;

    // Null while it is in use, because formatting a value may interpolate another string.
    [ThreadStatic]
    private static StringBuilder? t_spare;

    private readonly StringBuilder _text;
    private readonly StringBuilder.AppendInterpolatedStringHandler _handler;

    public DefaultInterpolatedStringHandler(int literalLength, int formattedCount)
    {
        _text = t_spare ?? new StringBuilder(literalLength + (formattedCount * EstimatedValueLength));
        t_spare = null;
        _handler = new StringBuilder.AppendInterpolatedStringHandler(literalLength, formattedCount, _text, CultureInfo.InvariantCulture);
    }

    public void AppendLiteral(string value) => _text.Append(value);

    public void AppendFormatted<T>(T value) => _handler.AppendFormatted(value);

    public void AppendFormatted<T>(T value, string? format) => _handler.AppendFormatted(value, format);

    public void AppendFormatted<T>(T value, int alignment) => _handler.AppendFormatted(value, alignment);

    public void AppendFormatted<T>(T value, int alignment, string? format) => _handler.AppendFormatted(value, alignment, format);

    public void AppendFormatted(ReadOnlySpan<char> value) => _text.Append(value);

    public void AppendFormatted(ReadOnlySpan<char> value, int alignment = 0, string? format = null) => _handler.AppendFormatted(value, alignment, format);

    public void AppendFormatted(string? value) => _text.Append(value);

    public void AppendFormatted(string? value, int alignment = 0, string? format = null) => _handler.AppendFormatted(value, alignment, format);

    public void AppendFormatted(object? value, int alignment = 0, string? format = null) => _handler.AppendFormatted(value, alignment, format);

    public string ToStringAndClear()
    {
        var text = _text.ToString();
        if (_text.Capacity <= MaxSpareCapacity) t_spare = _text.Clear();
        return text;
    }
}
