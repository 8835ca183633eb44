using System.Globalization;
using System.Numerics;

namespace Dynamo.Client;

/// <summary>The kinds of index terms. Terms of different kinds are not comparable.</summary>
internal enum TermKind
{
    /// <summary>A type that cannot be indexed.</summary>
    None,

    /// <summary>Strings, characters, enums, booleans and GUIDs.</summary>
    Text,

    /// <summary>Integers.</summary>
    Number,

    /// <summary>Timestamps.</summary>
    Time,

    /// <summary>Dates without a time.</summary>
    Day,
}

/// <summary>Converts .NET values to index terms, in the formats that <see cref="Indexing"/> documents.</summary>
internal static class Terms
{
    /// <summary>Returns the kind of a type, or of its elements if it is a collection.</summary>
    public static TermKind KindOfTermOrCollection(Type type)
    {
        if (KindOf(type) is not TermKind.None and var kind) return kind;
        var elements = type.GetInterfaces().Append(type)
            .Where(static i => i.IsGenericType && i.GetGenericTypeDefinition() == typeof(IEnumerable<>))
            .Select(static i => i.GetGenericArguments()[0]);
        // A byte array is a string in an unknown encoding, not a collection of integers.
        return elements.Where(static element => element != typeof(byte)).Select(KindOf)
            .FirstOrDefault(static of => of != TermKind.None);
    }

    public static TermKind KindOf(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (type.IsEnum || type == typeof(string) || type == typeof(char) || type == typeof(Guid)
            || type == typeof(bool)) return TermKind.Text;
        if (type == typeof(DateTime) || type == typeof(DateTimeOffset)) return TermKind.Time;
        if (type == typeof(DateOnly)) return TermKind.Day;
        return Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64
            || type == typeof(BigInteger) || type == typeof(Int128) || type == typeof(UInt128)
            ? TermKind.Number : TermKind.None;
    }

    /// <summary>Formats a term as a string.</summary>
    public static string Write(object term) => term switch
    {
        bool yes => yes ? "true" : "false",
        DateTime time => Microseconds(time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time),
        DateTimeOffset time => Microseconds(time.UtcDateTime),
        DateOnly day => day.ToString("yyyyMMdd", CultureInfo.InvariantCulture),
        Enum name => name.ToString(),
        IFormattable other => other.ToString(null, CultureInfo.InvariantCulture),
        _ => term.ToString() ?? "",
    };

    /// <summary>Returns a kind's name for use in an error message.</summary>
    public static string Describe(TermKind kind) => kind switch
    {
        TermKind.Text => "strings",
        TermKind.Number => "integers",
        TermKind.Time => "timestamps",
        _ => "dates",
    };

    // Rounds down to microseconds before subtracting the epoch, so that times before 1970 round the same way.
    private static string Microseconds(DateTime utc)
    {
        const long TicksPerMicrosecond = TimeSpan.TicksPerMicrosecond;
        return ((utc.Ticks / TicksPerMicrosecond) - (DateTime.UnixEpoch.Ticks / TicksPerMicrosecond))
            .ToString(CultureInfo.InvariantCulture);
    }
}
