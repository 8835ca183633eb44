namespace Dynamo.DynamoDb;

/// <summary>The version of an item in a global table. Every replica keeps the highest that it has received.</summary>
/// <remarks>An item from before the table's first replica has the default stamp, which beats only absence.</remarks>
/// <param name="Time">The writer's time, in microseconds since the Unix epoch.</param>
/// <param name="Replica">The id of the replica that was written to.</param>
/// <param name="IsExpiry">Whether this is the expiry of the item that has the same time and replica.</param>
internal readonly record struct Stamp(long Time, ulong Replica, bool IsExpiry = false)
{
    /// <summary>Decodes the extension of a stored item.</summary>
    public static Stamp Decode(ReadOnlySpan<byte> extension)
    {
        var from = new WireReader(extension);
        return extension.IsEmpty ? default : new Stamp(from.Signed(), from.Fixed64(), from.Bool());
    }

    public static long TimeOf(DateTimeOffset time) =>
        (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    /// <summary>Returns whether this version replaces another, or an absent one.</summary>
    public bool Beats(Stamp? other) => other is not { } held
        || (Time, Replica, IsExpiry).CompareTo((held.Time, held.Replica, held.IsExpiry)) > 0;

    /// <summary>Returns the stamp of a change that replaces this version, even if the clock is behind.</summary>
    public Stamp Next(DateTimeOffset now, ulong replica) => new(Math.Max(TimeOf(now), Time + 1), replica);

    public ReadOnlySpan<byte> Encode()
    {
        if (this == default) return [];
        var to = new WireWriter(32);
        to.Signed(Time);
        to.Fixed64(Replica);
        to.Bool(IsExpiry);
        return to.Written;
    }
}
