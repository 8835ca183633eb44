using Dynamo.Core;

namespace Dynamo.Actors.Benchmarks;

/// <summary>Generates values: a body, optionally with two index fields.</summary>
/// <remarks>
/// Each term of the first field is shared by ten keys and is constant. The second changes with every put.
/// </remarks>
internal sealed class BenchValues(bool isIndexed)
{
    private const int KeysOfGroup = 10;
    private long _puts;

    /// <summary>Parses --extra.</summary>
    public static BenchValues Read(Arguments arguments) => new(arguments.Text("--extra", "") == "index");

    /// <summary>Creates the value for a put.</summary>
    public Value Of(long key, byte[] body)
    {
        var value = new Value { Body = body };
        return isIndexed
            ? value.WithIndex("group_bin", $"g{key / KeysOfGroup}")
                .WithIndex("number_int", Interlocked.Increment(ref _puts))
            : value;
    }
}
