namespace Dynamo.Cli.Copy.Following;

/// <summary>Decides when to stop reading a stream that stays enabled.</summary>
/// <param name="isRequested">Returns whether the operator has declared that the writers have stopped.</param>
internal sealed class Cutover(Func<bool> isRequested)
{
    /// <summary>The time that the last writes get to appear in the stream.</summary>
    public const int QuietSeconds = 3;

    private Phase _phase;
    private long _writes, _seenWrites, _quietSince;

    private enum Phase
    {
        NotRequested,
        WaitingForQuiet,
        Draining,

        /// <summary>Every known shard is drained. A listing that starts now shows whether there are others.</summary>
        Confirming,
        Complete,
    }

    public bool IsComplete => _phase == Phase.Complete;

    /// <summary>The text to append to the progress line, which is empty until the cutover is requested.</summary>
    public string Status => _phase switch
    {
        Phase.NotRequested => "",
        Phase.WaitingForQuiet => "; cutover: waiting until the writes stop",
        _ => "; cutover: reading every shard to its end",
    };

    /// <summary>Records that the stream has reported a client's write. Thread-safe.</summary>
    public void OnWrite() => Interlocked.Increment(ref _writes);

    /// <summary>Takes the next step, after a listing whose shards are all being read.</summary>
    public void Advance(ShardListing listing, IReadOnlyCollection<ShardCursor> shards)
    {
        // A shard can end before a listing shows its children. A cursor reports a write before it counts as caught
        // up, so the writes are read after the cursors.
        var parents = listing.Shards.Select(static shard => shard.Parent).ToHashSet();
        var isDrained = listing.Status == "ENABLED" && shards.All(
            shard => !shard.IsBehind && (!shard.Position.IsFinished || parents.Contains(shard.Position.Shard)));
        var writes = Interlocked.Read(ref _writes);
        if (!isRequested()) _phase = Phase.NotRequested;
        else if (_phase == Phase.NotRequested || writes != _seenWrites)
        {
            _phase = Phase.WaitingForQuiet;
            _seenWrites = writes;
            _quietSince = Time.GetTimestamp();
        }
        else if (_phase != Phase.WaitingForQuiet)
            _phase = !isDrained ? Phase.Draining : _phase == Phase.Draining ? Phase.Confirming : Phase.Complete;
        else if (Time.GetElapsedTime(_quietSince).TotalSeconds >= QuietSeconds)
        {
            _phase = Phase.Draining;
            foreach (var shard in shards) shard.CatchUp();
        }
    }
}
