namespace Dynamo.Core.Contracts;

/// <summary>A store that can read on threads of its own, so that actors do not wait for the disk.</summary>
internal interface IPrefetchingStore
{
    /// <summary>Whether recent reads have waited for the disk. Otherwise a read costs less than a handoff.</summary>
    bool IsCold { get; }

    /// <summary>Returns whether a row can be read without the disk.</summary>
    bool IsInMemory(PartitionId partition, Key key);

    /// <summary>Runs reads on a lane, and then calls <paramref name="done"/> there, even if they fail.</summary>
    void Prefetch(FetchPlan plan, Action<IPrefetchedReads> done);

    /// <summary>Runs work on a lane, and soon afterwards another action. Neither may throw.</summary>
    void Run(ReadLane lane, Action work, Action then);
}

/// <summary>The results of a prefetch.</summary>
internal interface IPrefetchedReads
{
    /// <summary>Runs an action during which this thread can repeat the reads without the disk.</summary>
    /// <remarks>They return what the store has now, including the writes since the prefetch.</remarks>
    void Use(Action action);
}

/// <summary>The reads that a step is expected to make. A wrong guess costs only time.</summary>
/// <param name="Lane">The lane.</param>
/// <param name="Read">The reads. They run on another thread, so they must not touch a state machine.</param>
internal readonly record struct FetchPlan(ReadLane Lane, Action<INodeStore> Read);

/// <summary>The kinds of reads. Each has its own threads, so that none can crowd out another.</summary>
internal enum ReadLane
{
    /// <summary>A single key.</summary>
    Row,

    /// <summary>A page of one partition key or of an index.</summary>
    Query,

    /// <summary>A page of a whole bucket or group, for which a client or a peer waits.</summary>
    Scan,

    /// <summary>A page for the node's own maintenance.</summary>
    Background,

    /// <summary>A page of a store that is not cold, which needs CPU time instead of the disk.</summary>
    Warm,
}
