using Dynamo.Core;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Actors;

/// <summary>
/// Who this process is under its node's name: the identity of its data folder and the number of its start.
/// </summary>
/// <param name="Identity">The store id (<see cref="StoreInfo"/>), generated at random for an empty store.</param>
/// <param name="Incarnation">Higher with each start over the same folder.</param>
internal sealed record NodeIdentity(ulong Identity, ulong Incarnation)
{
    private const string FoundingCell = "founding";

    /// <summary>Reads the identity out of the store, or draws one, and makes the new incarnation durable.</summary>
    /// <param name="store">The node's store.</param>
    /// <param name="founding">The cluster that the node is to start in; its store belongs to that one from then on.</param>
    /// <param name="now">The time.</param>
    /// <exception cref="StoreFailedException">The store refuses the write.</exception>
    /// <exception cref="DynamoStartException">The store belongs to another cluster.</exception>
    public static async Task<NodeIdentity> Take(IStorageEngine store, Founding founding, Instant now)
    {
        CheckFounding(store, founding);
        var reader = new WireReader(store.Cell(StoreInfo.IdCell) is { } cell ? cell.Span : default);
        var identity = reader.Fixed64();
        var last = reader.Fixed64();
        if (reader.Failed) (identity, last) = (NodeWiring.Entropy(), 0);
        // The clock alone would do but for clocks that are set back; the counter alone would do but for lost folders.
        var taken = new NodeIdentity(identity, Math.Max((ulong)now.Microseconds, last + 1));
        var written = new TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        var cluster = new WireWriter();
        founding.Write(cluster);
        store.Enqueue(
            [StoreInfo.Assign(taken.Identity, taken.Incarnation), new StoreChange.PutCell(FoundingCell, cluster.ToArray())],
            written.SetResult);
        var result = await written.Task.ConfigureAwait(false);
        return result.Ok ? taken : throw new StoreFailedException(result.Error!);
    }

    // Two clusters of one name would otherwise mix by a slip in a configuration.
    private static void CheckFounding(IStorageEngine store, Founding founding)
    {
        if (store.Cell(FoundingCell) is not { } cell) return;
        var reader = new WireReader(cell.Span);
        if (Founding.Read(ref reader) is not { } founded)
            throw new DynamoStartException($"The store does not say soundly which cluster it belongs to: {reader.Error}");
        if (founded != founding)
            throw new DynamoStartException(
                $"This node belongs to the cluster {founded.ClusterName} with the id {founded.ClusterId}, and the "
                + $"configuration describes another one with the id {founding.ClusterId}: its name, partitions, "
                + "target-n-val or first members differ.");
    }
}

/// <summary>The time by which a node works: <see cref="SteadyClock"/>.</summary>
/// <param name="time">The machine's clocks.</param>
internal sealed class NodeClock(TimeProvider time)
{
    private readonly SteadyClock _clock = new(time);

    public Instant Now => new(_clock.Now);
}
