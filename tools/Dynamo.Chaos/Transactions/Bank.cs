using System.Diagnostics;
using Dynamo.Chaos.Checkers;
using Dynamo.Simulation.Linearizability;
using Dynamo.Simulation.Serializability;

namespace Dynamo.Chaos.Transactions;

/// <summary>Sends snapshot reads and transactions through one of the APIs, and records them. Thread-safe.</summary>
internal abstract class Bank : IDisposable
{
    public static readonly string[] Accounts = [.. Enumerable.Range(0, 20).Select(static number => $"a{number}")];

    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly List<MapOperation> _history = [];
    private readonly List<(int Node, MapOperation Commit)> _withoutToken = [];
    private long _lastId, _commitLatency, _commits;

    /// <summary>The microseconds since this object was created.</summary>
    public long Now => (long)Stopwatch.GetElapsedTime(_started).TotalMicroseconds;

    /// <summary>The operations that have ended. Read it only while no request is in flight.</summary>
    public IReadOnlyList<MapOperation> History => _history;

    /// <summary>The distinct responses that no fault explains, such as a 400.</summary>
    public abstract IEnumerable<string> UnexpectedResponses { get; }

    /// <summary>The duration of the latest successful commit.</summary>
    public TimeSpan CommitLatency => TimeSpan.FromMicroseconds(Volatile.Read(ref _commitLatency));

    /// <summary>The number of commits that have been acknowledged.</summary>
    public long Commits => Volatile.Read(ref _commits);

    /// <summary>Creates the bucket type or the table.</summary>
    public abstract Task Create(CancellationToken cancel);

    /// <summary>Runs the clients that this API adds to the transfers.</summary>
    public virtual Task RunOtherClients(ChaosOptions options, CancellationToken stop) => Task.CompletedTask;

    /// <summary>Returns the violations that the other clients show, once all faults have healed.</summary>
    public virtual Task<IReadOnlyList<string>> CheckOtherClients(
        ChaosOptions options, IReadOnlyList<FaultWindow> faults, Action<string> log, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<string>>([]);

    /// <summary>Returns the commits without a token that are in flight at a node.</summary>
    public List<MapOperation> CommitsWithoutToken(int node)
    {
        lock (_withoutToken)
            return [.. _withoutToken.Where(item => item.Node == node).Select(static item => item.Commit)];
    }

    /// <summary>Returns an operation that begins now.</summary>
    public MapOperation Begin(IEnumerable<KeyAccess> accesses) =>
        new() { Id = Interlocked.Increment(ref _lastId), Accesses = [.. accesses], Began = Now };

    /// <summary>Reads accounts at one instant, and returns the result with the context of each account.</summary>
    public async Task<(MapOperation Read, string[] Contexts)> Read(int node, string[] accounts)
    {
        var gets = accounts.Select(static account => new KeyAccess(account, AccessKind.Get));
        var (read, contexts) = await SendRead(node, Begin(gets));
        return (Record(read), contexts);
    }

    /// <summary>Sends a commit of conditional puts once, and returns its outcome.</summary>
    public async Task<RegisterOutcome> Commit(int node, MapOperation commit, string[] contexts, bool hasToken)
    {
        if (!hasToken) lock (_withoutToken) _withoutToken.Add((node, commit));
        var result = await SendCommit(node, commit, contexts, hasToken ? $"transfer-{commit.Transaction}" : null);
        lock (_withoutToken) _withoutToken.Remove((node, commit));
        if (result.Outcome == RegisterOutcome.Ok)
        {
            Volatile.Write(ref _commitLatency, Now - commit.Began);
            Interlocked.Increment(ref _commits);
        }

        return Record(result).Outcome;
    }

    public virtual void Dispose()
    {
    }

    /// <summary>Sends a read, and returns it with its outcome and values, and any contexts.</summary>
    protected abstract Task<(MapOperation Read, string[] Contexts)> SendRead(int node, MapOperation read);

    /// <summary>Sends a commit, and returns it with its outcome.</summary>
    protected abstract Task<MapOperation> SendCommit(int node, MapOperation commit, string[] contexts, string? token);

    /// <summary>Adds an operation that ends now to the history.</summary>
    protected MapOperation Record(MapOperation operation)
    {
        var ended = operation with { Ended = Now };
        lock (_history) _history.Add(ended);
        return ended;
    }
}
