using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>A put or delete that is to replace the versions that were just read.</summary>
/// <param name="Value">The value, or null for a delete.</param>
/// <param name="Options">The caller's options.</param>
/// <param name="Kept">The expiry time to keep unless the options have a TTL, or null for none.</param>
internal sealed record PendingWrite(Value? Value, PutOptions Options, KeptExpiry? Kept = null)
{
    /// <summary>The change log in which to record a consistent write, or null.</summary>
    public Capture? Capture { get; init; }

    /// <summary>Returns the time at which the last of the siblings expires, or null if one never does.</summary>
    public static DateTimeOffset? ExpiryOf(ImmutableArray<Sibling> siblings) =>
        siblings.IsEmpty || siblings.Any(static sibling => sibling.ExpiresAt == 0) ? null
        : DateTimeOffset.UnixEpoch.AddTicks(siblings.Max(static s => s.ExpiresAt) * TimeSpan.TicksPerMicrosecond);

    /// <summary>Adds the write's TTL and expiry time to the options of a request that is sent now.</summary>
    public PutOptions WithExpiry(PutOptions request, DateTimeOffset now) =>
        Value is not null && Options.Ttl is null && Kept is { } kept
            ? request with { Ttl = kept.TtlAt(now), ExpiresAt = kept.Microseconds }
            : request with { Ttl = Value is null ? null : Options.Ttl };
}

/// <summary>The options and rules of a call that reads a key and then writes it.</summary>
/// <param name="OptionsOf">Returns the options for writing a value (null for a delete).</param>
/// <param name="Timeout">The time limit for the whole call, or null for the client's.</param>
internal sealed record WriteRules(Func<Value?, PutOptions?> OptionsOf, TimeSpan? Timeout)
{
    /// <summary>The options of the read.</summary>
    public GetOptions ReadOptions { get; init; } = GetOptions.None;

    /// <summary>The caller's W, if it is known before the value is.</summary>
    public QuorumSize W { get; init; }

    /// <summary>Whether an update keeps the key's expiry time if the options have no TTL.</summary>
    public bool KeepsExpiry { get; init; } = true;

    /// <summary>Whether a delete fails if the read reached no owner, since it would not cover their versions.</summary>
    public bool DeleteNeedsOwner { get; init; }

    public static WriteRules Of(PutOptions? options) =>
        new(_ => options, options?.Timeout) { W = options?.W ?? default };

    public static WriteRules Of(WriteOptions? options) => Of(options?.ToPutOptions()) with
    {
        ReadOptions = options?.ToGetOptions() ?? GetOptions.None,
        DeleteNeedsOwner = true,
    };

    /// <summary>Returns the write that replaces a key regardless of its contents.</summary>
    public PendingWrite Overwrite(Value? value) => new(value, OptionsOf(value) ?? PutOptions.None);

    /// <summary>Returns the write of a value that was derived from a read. Its result lists any new siblings.</summary>
    public PendingWrite Update(Value? value, Outcome read) => new(
        value, (OptionsOf(value) ?? PutOptions.None) with { ReturnBody = value is not null },
        KeepsExpiry ? KeptExpiry.Of(read) : null);
}
