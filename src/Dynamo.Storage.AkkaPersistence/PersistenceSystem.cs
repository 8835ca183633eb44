using System.Text.Json;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;

namespace Dynamo.Storage;

/// <summary>The engine's own local actor system, with its journal and snapshot store plugins.</summary>
/// <remarks>
/// The store opens before the node's actor system and outlives it, and the node's system must keep rejecting the
/// serializers that Akka.Persistence uses. So the two share nothing.
/// </remarks>
internal sealed class PersistenceSystem : IDisposable
{
    private const string SqlJournal = "akka.persistence.journal.sql";
    private const string SqlSnapshots = "akka.persistence.snapshot-store.sql";
    private const string JournalPlugin = "akka.persistence.journal.plugin";
    private const string SnapshotPlugin = "akka.persistence.snapshot-store.plugin";

    // Takes precedence over the node's configuration, whose other akka settings are meant for the node's own system.
    private const string Overrides = """
        akka {
          extensions = []
          loggers = []
          stdout-loglevel = OFF
          loglevel = WARNING
          log-dead-letters = off
          log-config-on-start = off
          coordinated-shutdown { run-by-clr-shutdown-hook = off, run-by-actor-system-terminate = off, exit-clr = off }
          actor {
            provider = local
            serialize-messages = off
            serialize-creators = off
            serializers {
              json = "Dynamo.Storage.DisabledJsonSerializer, Dynamo.Storage.AkkaPersistence"
              dynamo-store = "Dynamo.Storage.StoreSerializer, Dynamo.Storage.AkkaPersistence"
            }
            serialization-bindings {
              "Dynamo.Storage.WriteBatch, Dynamo.Storage.AkkaPersistence" = dynamo-store
              "Dynamo.Storage.SnapshotManifest, Dynamo.Storage.AkkaPersistence" = dynamo-store
              "Dynamo.Storage.SnapshotPart, Dynamo.Storage.AkkaPersistence" = dynamo-store
            }
          }
        }
        """;

    private readonly List<SqliteFile> _files = [];
    private readonly TimeSpan _timeout;
    private volatile Exception? _lastLogged;

    /// <summary>Starts the actor system and the plugins.</summary>
    /// <exception cref="JournalException">The configuration cannot be used.</exception>
    public PersistenceSystem(PersistenceOptions options)
    {
        _timeout = options.ResponseTimeout;
        try
        {
            var connections = new MultiDataOptionsSetup();
            var config = Configure(options, connections);
            System = ActorSystem.Create(
                "dynamo-store", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), connections));
            Action<Exception> remember = cause => _lastLogged = cause;
            System.EventStream.Subscribe(
                System.ActorOf(Props.Create(() => new ErrorListener(remember))), typeof(LogEvent));
            var persistence = Persistence.Instance.Apply(System);
            (Journal, Snapshots) = (persistence.JournalFor(""), persistence.SnapshotStoreFor(""));
        }
        catch (Exception fault)
        {
            Dispose();
            if (fault is JournalException) throw;
            throw JournalException.Of("The Akka.Persistence plugins cannot be started", fault);
        }
    }

    public ActorSystem System { get; }

    public IActorRef Journal { get; }

    public IActorRef Snapshots { get; }

    /// <summary>The size of the SQLite files in bytes; 0 when a database server stores the data.</summary>
    public long DiskBytes => _files.Sum(static file => DiskSpace.UsedBy(file.Path));

    /// <summary>Sends a request and returns the first response.</summary>
    /// <param name="target">A plugin or the persistent actor.</param>
    /// <param name="operation">The start of the error message.</param>
    /// <param name="request">Creates the request from the address for the response.</param>
    /// <exception cref="JournalException">The request failed or timed out.</exception>
    public async Task<object> Ask(IActorRef target, string operation, Func<IActorRef, object> request)
    {
        object response;
        try
        {
            response = await target.Ask<object>(request, _timeout, CancellationToken.None).ConfigureAwait(false);
        }
        catch (AskTimeoutException timeout)
        {
            // A plugin that cannot initialize only logs why, and stashes all requests while it retries.
            throw JournalException.Of($"{operation} within {_timeout.TotalSeconds:0} s", _lastLogged ?? timeout);
        }

        var cause = response switch
        {
            JournalActor.Failed failed => failed.Cause,
            ReplayMessagesFailure failed => failed.Cause,
            LoadSnapshotFailed failed => failed.Cause,
            SaveSnapshotFailure failed => failed.Cause,
            DeleteSnapshotFailure failed => failed.Cause,
            DeleteSnapshotsFailure failed => failed.Cause,
            _ => null,
        };
        _lastLogged = null;
        return cause is null ? response : throw JournalException.Of(operation, cause);
    }

    /// <summary>Stops the actor system and closes the SQLite files.</summary>
    public void Dispose()
    {
        // Null when the constructor failed.
        System?.Terminate().Wait(_timeout);
        foreach (var file in _files) file.Dispose();
    }

    private Config Configure(PersistenceOptions options, MultiDataOptionsSetup connections)
    {
        var user = options.Hocon;
        var journal = user.GetString(JournalPlugin, SqlJournal);
        var snapshots = user.GetString(SnapshotPlugin, SqlSnapshots);
        if (journal != SqlJournal && !user.HasPath(SnapshotPlugin))
            throw new JournalException($"{JournalPlugin} is {journal}, so {SnapshotPlugin} must be set as well.");
        foreach (var plugin in (string[])[journal, snapshots])
        {
            if (plugin is "" or "akka.persistence.no-snapshot-store"
                || plugin.EndsWith(".inmem", StringComparison.Ordinal))
                throw new JournalException(
                    $"The plugin \"{plugin}\" does not persist anything. Choose another, or use the memory engine.");
        }

        var config = ConfigurationFactory.ParseString(Overrides);
        var journalDatabase = DatabaseOf(user, SqlJournal);
        if (journal == SqlJournal) Connect(SqlJournal, journalDatabase, SqliteFile.JournalName);
        if (snapshots == SqlSnapshots)
            Connect(SqlSnapshots, DatabaseOf(user, SqlSnapshots) ?? journalDatabase, SqliteFile.SnapshotsName);

        using var defaults =
            new StreamReader(typeof(PersistenceSystem).Assembly.GetManifestResourceStream("persistence.conf")!);
        return config.WithFallback(user).WithFallback(ConfigurationFactory.ParseString(defaults.ReadToEnd()))
            .WithFallback(SqlPersistence.DefaultConfiguration).WithFallback(Persistence.DefaultConfig());

        void Connect(string plugin, (string Provider, string Connection)? database, string defaultFile)
        {
            var (provider, connection) =
                database ?? (SqliteFile.Provider, SqliteFile.ConnectionTo(options.Folder, defaultFile));
            if (provider.StartsWith("SQLite", StringComparison.OrdinalIgnoreCase))
            {
                _files.Add(new SqliteFile(connection, options.Storage));
                connections.AddDataOptions(plugin, _files[^1].DataOptions);
            }

            config = config.WithFallback(Setting($"{plugin}.provider-name", provider))
                .WithFallback(Setting($"{plugin}.connection-string", connection));
        }
    }

    private static (string Provider, string Connection)? DatabaseOf(Config user, string plugin) =>
        (user.GetString($"{plugin}.provider-name", "") ?? "",
            user.GetString($"{plugin}.connection-string", "") ?? "") switch
        {
            ("", "") => null,
            ("", _) or (_, "") => throw new JournalException(
                $"{plugin}.provider-name and {plugin}.connection-string must be set together."),
            var both => both,
        };

    // A JSON string is a valid HOCON string.
    private static Config Setting(string path, string value) =>
        ConfigurationFactory.ParseString($"{path} = \"{JsonEncodedText.Encode(value)}\"");

    private sealed class ErrorListener(Action<Exception> remember) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            if (message is LogEvent { Cause: { } cause }) remember(cause);
        }
    }
}
