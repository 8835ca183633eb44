using Akka.Event;
using Dynamo.Core;

namespace Dynamo.Client;

/// <content>The read-modify-write cycle, on which all calls for objects and resolved values are built.</content>
public sealed partial class DynamoClient
{
    // Concurrent writers merge too, so fewer rounds usually suffice. The next writer merges any remaining siblings.
    private const int MaxMerges = 8;

    // Above this many siblings, other writers are merging them too, so it pays to back off and read again.
    private const int ContendedSiblingCount = 4;

    private Call CallFor(WriteRules rules) => new(rules.Timeout ?? Timeout, Time);

    // Replaces or deletes the current versions without deserializing them, so that a malformed one can be replaced too.
    // Returns null if there was nothing to delete.
    private async Task<WriteAnswer?> Overwrite(
        Key key, Value? value, WriteRules rules, Call call, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        var write = rules.Overwrite(value);
        var purpose = value is null ? Reservation.Delete : Reservation.Write;
        var read = IsKnownConsistent(key) ? null
            : await ReadBeforeWrite(key, purpose, rules, call, cancellationToken).ConfigureAwait(false);
        return read is { IsConsistent: false }
            ? await WriteAfterRead(read, _ => write, rules, call, cancellationToken).ConfigureAwait(false)
            : await StoreIf(key, write, WriteCondition.None, default, call, cancellationToken).ConfigureAwait(false);
    }

    private async Task<T?> UpdateObject<T>(
        Key key, Func<T?, T?> change, WriteRules rules, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        var stored = await Change(key, Changed, rules, cancellationToken).ConfigureAwait(false);
        return stored is null ? default : _format.Read<T>(key, stored);

        Value? Changed(Value? found) => change(found is null ? default : _format.Read<T>(key, found)) is { } item
            ? ToUpdatedValue(key, item, found)
            : null;
    }

    // Serializes an object that replaces a stored value, if there is one, and keeps that value's metadata.
    private Value ToUpdatedValue<T>(Key key, T item, Value? found)
    {
        var value = ToValue(key, item);
        if (found is null) return value;
        var extended = value.InheritProperties<T>(found, _format).Inherit<T>(found, _format);
        // A declared field in which the object no longer has a term must not be inherited.
        return ReferenceEquals(extended, value) ? value : WithIndexTerms(key, extended, item);
    }

    // A new value that `change` returns must already contain its index terms.
    private async Task<Value?> Change(
        Key key, Func<Value?, Value?> change, WriteRules rules, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        // A typed bucket may be consistent and so need no resolver, which only the read reveals.
        var (resolver, call) = (TypedBucket.IsTyped(key.Bucket) ? null : ResolverForUpdate(key.Bucket), CallFor(rules));
        using var updateLock = await _updateLocks.Acquire(key, call.Remaining / 2, cancellationToken)
            .ConfigureAwait(false);
        var (value, keepsExpiry) = ((Value?)null, false);
        var first = await ReadBeforeWrite(key, Reservation.Write, rules, call, cancellationToken).ConfigureAwait(false);
        if (first.IsConsistent)
        {
            await CompareAndSetLoop(first, Prepare, call, cancellationToken).ConfigureAwait(false);
            return value;
        }

        resolver ??= ResolverForUpdate(key.Bucket);
        var written = await WriteAfterRead(first, Prepare, rules, call, cancellationToken).ConfigureAwait(false);
        // The change is now stored. If merging stops, the siblings remain for the next writer to merge.
        for (var i = 0; i < MaxMerges && written is { IsSuccess: true, Siblings.Length: > 1 } && HasTimeToMerge(); i++)
        {
            var (basis, siblings, context) = (written.Outcome, written.Siblings, written.Context);
            value = WithIndexTerms(key, resolver(key, siblings));
            var hasBackedOff = siblings.Length > ContendedSiblingCount
                && await call.BackOff(cancellationToken).ConfigureAwait(false);
            // Only a read returns the expiry times of the concurrent versions.
            if (hasBackedOff || keepsExpiry)
            {
                var again = new GetOptions { Timeout = call.Remaining, IncludeExpiry = true };
                var read = await Get(key, cancellationToken, again).ConfigureAwait(false);
                if (!read.IsSuccess || read.Siblings.IsEmpty) break;
                value = ValueOf(read)!;
                if (read.Siblings.Length == 1) break;
                value = WithIndexTerms(key, value);
                (basis, siblings, context) = (read.Outcome, read.Siblings, read.Context);
            }

            if (siblings.All(sibling => value.Equals(sibling.Value))) break;
            var merge = rules.Update(value, basis);
            written = await Store(key, merge, context, call, cancellationToken).ConfigureAwait(false);
            // This write could still run after the caller's next one, and bring back what that has replaced.
            if (written is { IsSuccess: false, MayTakeEffect: true }) throw new DynamoException(key, written.Outcome);
        }

        return value;

        // Merging is optional, so it must not be what makes a slow call time out.
        bool HasTimeToMerge() => call.Remaining > (rules.Timeout ?? Timeout) / 2;

        PendingWrite? Prepare(ReadAnswer read)
        {
            var found = ValueOf(WithMerged(read));
            value = change(found);
            keepsExpiry = rules.KeepsExpiry && KeptExpiry.Of(read.Outcome) is not null;
            if (value is null || !ReferenceEquals(value, found)) return rules.Update(value, read.Outcome);
            if (read.Siblings.Length == 1) return null;
            // The value is unchanged, but is written anyway to replace the siblings that it was merged from.
            value = WithIndexTerms(key, value);
            return rules.Update(value, read.Outcome);
        }
    }

    // Fails on the first update, instead of on the first conflict in production.
    private Resolver ResolverForUpdate(string bucket)
    {
        if (!_resolvers.TryGetValue(bucket, out var resolver))
            throw new InvalidOperationException(
                $"Update needs a merge function for {TypedBucket.Show(bucket)}. Add one to the client's options with "
                + $".Merge<T>({BucketArguments(bucket)}, (a, b) => …), or store the objects as maps, which merge "
                + "automatically.");
        if (Merging.KeepsLatest(resolver) && _bucketsWarnedAbout.TryAdd(bucket, true))
            _log.Warning(
                "{0}",
                $"Update in {TypedBucket.Show(bucket)} may lose changes: KeepLatest keeps only one of several "
                + $"concurrent updates. Use .Merge<T>({BucketArguments(bucket)}, (a, b) => …) in the client's "
                + "options instead, or store the objects as maps.");
        return resolver;
    }

    // Sends the write that `prepare` returns for a read, if any. Returns null if no write was needed.
    private async Task<WriteAnswer?> WriteAfterRead(
        ReadAnswer read, Func<ReadAnswer, PendingWrite?> prepare, WriteRules rules, Call call,
        CancellationToken cancellationToken)
    {
        var key = read.Key;
        while (true)
        {
            var readAt = Time.GetTimestamp();
            if (prepare(read) is not { } write) return null;
            var reserved = ReservedVersion.Of(read.Outcome)?.After(Time.GetElapsedTime(readAt));
            write = write with { Options = write.Options with { Reserved = reserved } };
            if (write.Value is null && rules.DeleteNeedsOwner && read.IsWithoutOwners)
                throw new DynamoException(key, new Unavailable(QuorumKind.PR, 1, 0));
            if (write.Value is null && read.Siblings.IsEmpty) return null;
            var written = await Store(key, write, read.Context, call, cancellationToken).ConfigureAwait(false);
            if (written.IsSuccess) return written;
            // TooLarge may mean that concurrent writes have reached the sibling limit. A fresh context replaces them.
            var before = read;
            if (written.Outcome is not TooLarge || !await call.BackOff(cancellationToken).ConfigureAwait(false))
                throw new DynamoException(key, written.Outcome);
            read = await ReadBeforeWrite(key, Reservation.Write, rules, call, cancellationToken).ConfigureAwait(false);
            if (read.Siblings.Select(static s => s.Dot).SequenceEqual(before.Siblings.Select(static s => s.Dot)))
                throw new DynamoException(key, written.Outcome);
        }
    }

    // Reads a key and merges its siblings.
    private async Task<ReadAnswer> ReadOrThrow(
        Key key, GetOptions options, Call call, CancellationToken cancellationToken) =>
        WithMerged(await ReadSiblings(key, options, call, cancellationToken).ConfigureAwait(false));

    // Reads a key without running any of the application's code.
    private async Task<ReadAnswer> ReadSiblings(
        Key key, GetOptions options, Call call, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(key);
        // A consistent read cannot fall back to one replica, so its only attempt gets all the time.
        if (IsKnownConsistent(key)) options = options with { R = QuorumSize.Quorum };
        var outcome = await call.Read(key, options with { IncludeExpiry = true }, Fallback, Attempt, cancellationToken)
            .ConfigureAwait(false);
        return AnswerOrThrow(key, outcome);

        Task<Outcome> Attempt(GetOptions attempt) => SendGet(key, attempt, cancellationToken);
    }

    private ReadAnswer AnswerOrThrow(Key key, Outcome outcome)
    {
        var read = outcome.IsSuccess ? new ReadAnswer(key, outcome) : throw new DynamoException(key, outcome);
        RememberIfConsistent(read);
        return read;
    }

    private async Task<WriteAnswer> Store(
        Key key, PendingWrite write, ReadOnlyMemory<byte> context, Call call, CancellationToken cancellationToken)
    {
        var outcome = await call.Write(key, write.Options, Fallback, Attempt, cancellationToken).ConfigureAwait(false);
        return new WriteAnswer(key, outcome);

        Task<Outcome> Attempt(PutOptions attempt) => SendWrite(
            key, write.Value, context, write.WithExpiry(attempt, Time.GetUtcNow()), cancellationToken);
    }

    private ReadAnswer WithMerged(ReadAnswer read) =>
        MergeSiblings(read.Key, read.Outcome) is { } merged ? new ReadAnswer(read.Key, read.Outcome, merged) : read;

    private Value? MergeSiblings(Key key, Outcome outcome) =>
        outcome is Found { Siblings.Length: > 1 } found && _resolvers.TryGetValue(key.Bucket, out var resolver)
            ? resolver(key, found.Siblings)
            : null;

    private static Value? ValueOf(ReadAnswer read) =>
        read.Siblings.IsEmpty ? null : read.Merged ?? Merging.Latest(read.Siblings);

    // Formats a bucket as C# arguments, for the sample code in error messages.
    private static string BucketArguments(string bucket) => SortedBucket.Is(bucket)
        ? $"BucketName.Sorted(\"{TypedBucket.TypeOf(bucket)}\", \"{BucketScope.NameOf(bucket)}\")"
        : TypedBucket.IsTyped(bucket) ? $"\"{TypedBucket.TypeOf(bucket)}\", \"{TypedBucket.BucketOf(bucket)}\""
        : $"\"{bucket}\"";
}
