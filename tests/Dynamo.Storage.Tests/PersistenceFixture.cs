using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Sql.Journal;
using Microsoft.Data.Sqlite;

namespace Dynamo.Storage.Tests;

/// <summary>A data directory for the akka-persistence engine, whose SQLite journal can be made to fail.</summary>
internal sealed class PersistenceFixture : IDisposable
{
    private readonly TempFolder _folder = new();

    public PersistenceFixture()
    {
        Options = new PersistenceOptions
        {
            Storage = _folder.Options with
            {
                BarrierFailureWindow = TimeSpan.Zero,
                RetryInterval = TimeSpan.FromDays(1),
            },
            Owner = "node1",
            PersistenceId = Guid.NewGuid().ToString("N"),
            Hocon = ConfigurationFactory.ParseString(
                $"akka.persistence.journal.sql.class = \"{typeof(FaultyJournal).FullName}, Dynamo.Storage.Tests\""),
        };
        FaultyJournal.Faults[Options.PersistenceId] = Faults;
    }

    public string Folder => _folder.Path;

    public PersistenceOptions Options { get; set; }

    public JournalFaults Faults { get; } = new();

    public AkkaPersistenceEngine Open() => Open(Options);

    // On the pool, away from xUnit's synchronization context.
    public static AkkaPersistenceEngine Open(PersistenceOptions options) =>
        Task.Run(() => PersistenceStartup.Open(options)).GetAwaiter().GetResult();

    /// <summary>
    /// Returns options for another data directory that uses this one's database, as with a database server.
    /// </summary>
    public PersistenceOptions SharedWith(TempFolder other) => Options with
    {
        Storage = Options.Storage with { Folder = other.Path },
        Hocon = Database("journal", SqliteFile.JournalName)
            .WithFallback(Database("snapshot-store", SqliteFile.SnapshotsName)),
    };

    /// <summary>Runs SQL on one of the engine's files and returns the first value as a number.</summary>
    public long Sql(string file, string sql)
    {
        using var connection = new SqliteConnection(SqliteFile.ConnectionTo(Folder, file) + ";Pooling=False");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar() as long? ?? 0;
    }

    public void Dispose()
    {
        FaultyJournal.Faults.TryRemove(Options.PersistenceId, out _);
        _folder.Dispose();
    }

    private Config Database(string plugin, string file) => ConfigurationFactory.ParseString(
        $""""
        akka.persistence.{plugin}.sql.provider-name = "SQLite.MS"
        akka.persistence.{plugin}.sql.connection-string = """{SqliteFile.ConnectionTo(Folder, file)}"""
        """");
}

/// <summary>The outcome of a journal write.</summary>
public enum JournalOutcome
{
    Stored,
    Failed,

    /// <summary>The database commits the event, and the response is lost.</summary>
    StoredButReportedFailed,
}

/// <summary>Decides the outcome of each journal write, and may block it.</summary>
public sealed class JournalFaults
{
    public Func<JournalOutcome> Next { get; set; } = static () => JournalOutcome.Stored;
}

/// <summary>The real SQL journal, with injected faults.</summary>
public sealed class FaultyJournal(Config config) : SqlWriteJournal(config)
{
    internal static readonly ConcurrentDictionary<string, JournalFaults> Faults = new();

    protected override async Task<IImmutableList<Exception>> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var writes = messages.ToList();
        var outcome = Faults.TryGetValue(writes[0].PersistenceId, out var faults)
            ? faults.Next()
            : JournalOutcome.Stored;
        if (outcome == JournalOutcome.Failed) throw new IOException("injected failure");
        var result = await base.WriteMessagesAsync(writes, cancellationToken);
        return outcome == JournalOutcome.Stored ? result : throw new IOException("injected lost response");
    }
}

/// <summary>Holds each journal write until the test decides its outcome.</summary>
internal sealed class JournalGate : IDisposable
{
    private readonly BlockingCollection<JournalOutcome> _outcomes = [];
    private readonly SemaphoreSlim _arrivals = new(0);
    private readonly JournalFaults _faults;

    public JournalGate(JournalFaults faults)
    {
        _faults = faults;
        faults.Next = () =>
        {
            _arrivals.Release();
            return _outcomes.TryTake(out var outcome, Timeout.Infinite) ? outcome : JournalOutcome.Stored;
        };
    }

    public void AwaitArrival() => Assert.True(_arrivals.Wait(Engines.WaitTimeout), "No write reached the journal.");

    public void Release(JournalOutcome outcome) => _outcomes.Add(outcome);

    public void Dispose()
    {
        _faults.Next = static () => JournalOutcome.Stored;
        _outcomes.CompleteAdding();
    }
}
