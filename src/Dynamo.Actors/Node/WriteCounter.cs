using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>Counts the writes of all of a node's actors. Thread-safe.</summary>
internal sealed class WriteCounter
{
    private long _started, _ended, _failed;

    public void OnStarted() => Interlocked.Increment(ref _started);

    public void OnEnded(WriteResult result)
    {
        if (!result.Ok) Interlocked.Increment(ref _failed);
        Interlocked.Increment(ref _ended);
    }

    public WriteCounts Read() => new(Volatile.Read(ref _started), Volatile.Read(ref _ended), Volatile.Read(ref _failed));
}
