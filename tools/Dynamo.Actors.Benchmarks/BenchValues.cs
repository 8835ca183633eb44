using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks;

/// <summary>What a load writes: a body, and beside it nothing, two index fields, or the same texts as metadata that nobody can ask by.</summary>
/// <remarks>
/// The terms of the first field are those of ten keys each and stay as they are. The second field has another number with every put.
/// </remarks>
/// <param name="extra">One of <see cref="Extras"/>.</param>
internal sealed class BenchValues(string extra)
{
    /// <summary>The fields.</summary>
    public const string Group = "group_bin", Number = "number_int";

    private const int KeysOfGroup = 10;
    private long _puts;

    /// <summary>What there can be beside a body.</summary>
    public static IReadOnlyList<string> Extras { get; } = ["nothing", "metadata", "index"];

    /// <summary>Reads it off a command line.</summary>
    /// <exception cref="UsageException">It is wrong.</exception>
    public static BenchValues Read(Arguments given) => given.Text("--extra", Extras[0]) is var extra && Extras.Contains(extra)
        ? new BenchValues(extra) : throw new UsageException($"--extra is '{extra}'; it must be {string.Join(", ", Extras)}.");

    /// <summary>The value of a put.</summary>
    public Value Of(long key, byte[] body)
    {
        var value = new Value { Body = body };
        if (extra == Extras[0]) return value;
        var (group, number) = ($"g{key / KeysOfGroup}", _puts++);
        return extra == "index" ? value.WithIndex(Group, group).WithIndex(Number, number)
            : new Value { Body = body, Metadata = Value.NoMetadata.Add(Group, group).Add(Number, number.ToString(CultureInfo.InvariantCulture)) };
    }
}
