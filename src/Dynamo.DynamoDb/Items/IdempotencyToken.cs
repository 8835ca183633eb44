using System.Security.Cryptography;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The <c>ClientRequestToken</c> of one call, and the consistent key that records its outcome.</summary>
/// <remarks>
/// <code>
///   value:  outcome (1 byte) | SHA-256 of the request
/// </code>
/// A call commits only by replacing the version of this key that it read when it began, and a cancellation changes that
/// version too. So at most one copy of a request commits, and a copy that is in flight cannot commit after another was
/// reported as canceled. A call that begins after a cancellation is evaluated again. Core's own tokens do not fit,
/// because they identify the evaluated writes, which differ between attempts.
/// </remarks>
internal sealed class IdempotencyToken(ApiCall call, string name)
{
    private const string Bucket = "tokens";
    private const byte CommittedMark = 1, CanceledMark = 2;
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private readonly Key _key = Key.Of(TableType.Name, Bucket, call.Service.Hooks?.TokenPrefix + name);
    private readonly byte[] _hash = Hash(call.Request.Json);

    /// <summary>Returns the error for a call that has lost a race with another copy. SDKs retry it.</summary>
    public static ApiException InProgress() => new(
        "TransactionInProgressException", "The transaction with the given request token is already in progress");

    /// <summary>Reads the token's record.</summary>
    /// <exception cref="ApiException">The token belongs to a different request, or the read has failed.</exception>
    public async Task<TokenRecord> Read()
    {
        var get = new GetRequest(_key, new GetOptions { Timeout = call.Remaining }) { PrecedesInsert = true };
        var outcome = await call.Node.Execute(get).ConfigureAwait(false);
        if (outcome is NotFound) return default;
        if (outcome is not Found { Siblings: [{ Value.Body: var body }] } found) throw ApiException.From(outcome);
        if (body.Length != 1 + _hash.Length || !body.Span.EndsWith(_hash))
            throw new ApiException(
                "IdempotentParameterMismatchException",
                "The ClientRequestToken was used with different parameters within the last 10 minutes");
        return new TokenRecord(body.Span[0] == CommittedMark, found.Context);
    }

    /// <summary>Returns the action that records the commit, as part of the transaction itself.</summary>
    public TransactionAction Commit(TokenRecord seen) =>
        new(_key, ActionKind.Put, WriteCondition.Unchanged, ValueOf(CommittedMark))
        {
            Context = seen.Context,
            Ttl = Lifetime,
        };

    /// <summary>Records a cancellation. Returns false if another copy of the request has committed instead.</summary>
    public async Task<bool> TryCancel(TokenRecord seen)
    {
        while (!seen.IsCommitted)
        {
            var options = new PutOptions { Timeout = ItemStore.TimeToWrite(call), Ttl = Lifetime };
            var write = new ConsistentWriteRequest(_key, ValueOf(CanceledMark), WriteCondition.Unchanged, options)
            {
                Context = seen.Context,
                MayWriteTables = true,
            };
            var outcome = await call.Node.Execute(write).ConfigureAwait(false);
            if (outcome is Stored) return true;
            if (outcome is TimedOut { IsLocked: true }) throw InProgress();
            if (outcome is not ConditionFailed) throw ApiException.From(outcome);
            seen = await Read().ConfigureAwait(false);
        }

        return false;
    }

    private static byte[] Hash(JsonElement request)
    {
        var canonical = new WireWriter();
        Append(canonical, request, isSet: false);
        return SHA256.HashData(canonical.Written);
    }

    // SDKs serialize maps and sets in no particular order, and escape strings differently.
    private static void Append(WireWriter to, JsonElement json, bool isSet)
    {
        to.Byte((byte)json.ValueKind);
        if (json.ValueKind == JsonValueKind.Object)
        {
            var members = json.EnumerateObject().Where(static member => member.Value.ValueKind != JsonValueKind.Null);
            foreach (var member in members.OrderBy(static member => member.Name, StringComparer.Ordinal))
            {
                Append(to, member.Value, isSet: member.Name is "SS" or "NS" or "BS");
                to.Text(member.Name);
            }
        }
        else if (json.ValueKind == JsonValueKind.Array)
        {
            IEnumerable<JsonElement> elements = json.EnumerateArray();
            if (isSet) elements = elements.OrderBy(static element => element.ToString(), StringComparer.Ordinal);
            foreach (var element in elements) Append(to, element, isSet: false);
        }
        else
        {
            to.Text(json.ToString());
        }

        to.Byte((byte)JsonValueKind.Undefined);
    }

    private Value ValueOf(byte outcome) => new() { Body = (byte[])[outcome, .. _hash] };
}

/// <summary>The state of an <see cref="IdempotencyToken"/>. The default is that of an unused token.</summary>
/// <param name="IsCommitted">Whether the request has been applied.</param>
/// <param name="Context">The version of the token's key.</param>
internal readonly record struct TokenRecord(bool IsCommitted, ReadOnlyMemory<byte> Context);
