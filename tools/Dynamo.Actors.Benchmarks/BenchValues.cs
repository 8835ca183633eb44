using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks;

/// <summary>Generates values: a body, optionally with two index fields or the same strings as metadata.</summary>
/// <remarks>
/// Each term of the first field is shared by ten keys and is constant. The second changes with every put.
/// </remarks>
/// <param name="extra">One of <see cref="Extras"/>.</param>
internal sealed class BenchValues(string extra)
{
    /// <summary>The index field names.</summary>
    public const string Group = "group_bin", Number = "number_int";

    private const int KeysOfGroup = 10;
    private long _puts;

    /// <summary>The valid values of --extra.</summary>
    public static IReadOnlyList<string> Extras { get; } = ["nothing", "metadata", "index"];

    /// <summary>Parses --extra.</summary>
    /// <exception cref="UsageException">The value is invalid.</exception>
    public static BenchValues Read(Arguments arguments) => arguments.Text("--extra", Extras[0]) is var extra && Extras.Contains(extra)
        ? new BenchValues(extra) : throw new UsageException($"--extra is '{extra}'; it must be {string.Join(", ", Extras)}.");

    /// <summary>Creates the value for a put.</summary>
    public Value Of(long key, byte[] body)
    {
        var value = new Value { Body = body };
        if (extra == Extras[0]) return value;
        var (group, number) = ($"g{key / KeysOfGroup}", _puts++);
        return extra == "index" ? value.WithIndex(Group, group).WithIndex(Number, number)
            : new Value { Body = body, Metadata = Value.NoMetadata.Add(Group, group).Add(Number, number.ToString(CultureInfo.InvariantCulture)) };
    }
}
