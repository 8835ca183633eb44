using System.Globalization;
using Dynamo.Core;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Simulation;

/// <summary>Translates the operations of a history into requests, and their outcomes back.</summary>
internal sealed class TransactionRequests(TransactionKeys keys, int longValues)
{
    private const string ContentType = "text/plain;balance=";

    // The contexts that responses have returned, which a client sends with a condition on that value.
    private readonly Dictionary<(string Key, long Value), ReadOnlyMemory<byte>> _contexts = [];

    /// <summary>Returns a get, a read of several keys, a single write or a commit.</summary>
    /// <param name="operation">An operation other than a range read.</param>
    /// <param name="token">The token of a commit, or null. One put or delete without a token is a single write.</param>
    public ClientRequest RequestOf(MapOperation operation, TransactionToken? token)
    {
        if (operation.IsRead)
        {
            return operation.Accesses is [var get]
                ? new GetRequest(keys[get.Key], GetOptions.None)
                : new ReadTogetherRequest([.. operation.Accesses.Select(access => keys[access.Key])]);
        }

        TransactionAction[] actions = [.. operation.Accesses.Select(access => ActionOf(access, operation.Transaction))];
        return token is null && actions is [{ Kind: not ActionKind.Check } write]
            ? new ConsistentWriteRequest(write.Key, write.Value, write.Condition, new PutOptions { Ttl = write.Ttl })
            {
                Context = write.Context,
            }
            : new CommitRequest([.. actions]) { Token = token };
    }

    /// <summary>Adds a response to its operation. A null outcome means that there was no response.</summary>
    public MapOperation ResultOf(MapOperation operation, Outcome? outcome) => outcome switch
    {
        Found or NotFound or Stored => Succeed(operation, [outcome]),
        KeySnapshot snapshot => Succeed(operation, snapshot.Values),
        Committed committed => Succeed(operation, committed.Writes),
        RangePage page => AddPage(operation, page.Items, isLast: page.ContinueAfter is null),
        ScanPage page => AddPage(
            operation, page.Items.Where(item => operation.Range!.Contains(keys.NameOf(item.Key))), isLast: page.Next is null),
        ConditionFailed => Cancel(operation, static _ => true),
        Canceled canceled => Cancel(operation, access => canceled.Failures.Any(failure =>
            failure.Key.Equals(keys[access.Key]) && failure.Reason != CancelReason.Conflict)),
        // The earlier pages of a range read stay valid.
        null or Unavailable { MayTakeEffect: true } or TimedOut { MayTakeEffect: true } => operation,
        _ when operation.Outcome == RegisterOutcome.Ok && IsRejection(outcome) => operation,
        _ when IsRejection(outcome) => operation with { Outcome = RegisterOutcome.NotApplied },
        _ => throw new InvalidOperationException($"{operation} got an unexpected response: {outcome.Sentence}"),
    };

    // A node rejects a key of a type that it does not know yet, for example after it has lost its disk.
    private static bool IsRejection(Outcome outcome) => outcome is Unavailable or TimedOut or Overloaded or NotReady or BadRequest;

    private static MapOperation Cancel(MapOperation operation, Predicate<KeyAccess> hasFailed) => operation with
    {
        Outcome = RegisterOutcome.ConditionFailed,
        Accesses = [.. operation.Accesses.Select(access => access with { HasFailed = hasFailed(access) })],
    };

    private MapOperation AddPage(MapOperation operation, IEnumerable<KeyedValue> items, bool isLast) => operation with
    {
        Outcome = RegisterOutcome.Ok,
        Range = operation.Range! with { IsComplete = isLast },
        Accesses = operation.Accesses.AddRange(items.Select(item =>
            ResultOf(operation, new KeyAccess(keys.NameOf(item.Key), AccessKind.Get), item.Found))),
    };

    private MapOperation Succeed(MapOperation operation, IReadOnlyList<Outcome> results) => operation with
    {
        Outcome = RegisterOutcome.Ok,
        Accesses = [.. operation.Accesses.Select((access, i) => ResultOf(operation, access, results[i]))],
    };

    private KeyAccess ResultOf(MapOperation operation, KeyAccess access, Outcome result)
    {
        switch (result)
        {
            case Found { Siblings: [{ Value: { } value } sibling] } found:
                _contexts[(access.Key, Operation.IdOf(value))] = found.Context;
                return access with
                {
                    Value = Operation.IdOf(value),
                    Version = (long)sibling.Dot.Counter,
                    Balance = long.Parse(value.ContentType.AsSpan(ContentType.Length), CultureInfo.InvariantCulture),
                };
            case Stored stored when access.Kind == AccessKind.Put:
                _contexts[(access.Key, operation.Transaction)] = stored.Context;
                return access with { Version = stored.Version };
            case NotFound or Stored:
                return access;
            default:
                throw new InvalidOperationException($"{operation} got an unexpected result: {result.Sentence}");
        }
    }

    private TransactionAction ActionOf(KeyAccess access, long id)
    {
        var kind = access.Kind switch
        {
            AccessKind.Put => ActionKind.Put,
            AccessKind.Delete => ActionKind.Delete,
            _ => ActionKind.Check,
        };
        var condition = access.Condition switch
        {
            RegisterCondition.Absent => WriteCondition.Absent,
            RegisterCondition.Exists => WriteCondition.Exists,
            RegisterCondition.Unchanged => WriteCondition.Unchanged,
            _ => WriteCondition.None,
        };
        var value = kind == ActionKind.Put
            ? new Value { Body = Operation.ValueOf((int)id, longValues).Body, ContentType = $"{ContentType}{access.Balance}" }
            : null;
        return new TransactionAction(keys[access.Key], kind, condition, value)
        {
            Context = condition == WriteCondition.Unchanged ? _contexts[(access.Key, access.Expected)] : default,
            Ttl = access.Ttl > 0 ? TimeSpan.FromMicroseconds(access.Ttl) : null,
        };
    }
}
