using Dynamo.Cli.Bench;

namespace Dynamo.Actors.Benchmarks.Load;

/// <summary>A reusable slot for an operation in flight.</summary>
internal sealed class Operation(ulong number)
{
    /// <summary>The slot's fixed number, which responses carry.</summary>
    public ulong Number { get; } = number;

    /// <summary>The index of the operation's key.</summary>
    public long Key { get; set; }

    /// <summary>The operation's type.</summary>
    public BenchOperation Step { get; set; }

    /// <summary>Whether the current request is a put.</summary>
    public bool IsPut { get; set; }

    /// <summary>Stopwatch time at which it began or, in an open loop, should have begun.</summary>
    public long Began { get; set; }

    /// <summary>The result that the get of a <see cref="BenchOperation.ReadThenPut"/> returned, for its put.</summary>
    public ReadOnlyMemory<byte> Context { get; set; }
}
