using System.Collections.Immutable;
using Akka.Configuration;
using Dynamo.Core;
using Dynamo.Platform;
using Dynamo.Storage;

namespace Dynamo.Actors;

/// <summary>The validated configuration of a node process.</summary>
/// <remarks>
/// The embedded reference.conf documents every setting. Its defaults match <see cref="NodeSettings.Standard"/>.
/// </remarks>
public sealed record NodeConfig
{
    /// <summary>The options of the node's actors.</summary>
    public required DynamoActorOptions Node { get; init; }

    /// <summary>The Akka.NET settings.</summary>
    public required AkkaSettings Akka { get; init; }

    /// <summary>The store's options; null for the memory engine.</summary>
    public required SqliteOptions? Storage { get; init; }

    /// <summary>The settings of the akka-persistence engine.</summary>
    internal PersistenceSetting Persistence { get; init; } = PersistenceSetting.Default;

    /// <summary>The host name or IP address that the HTTP server listens on.</summary>
    public required string HttpHost { get; init; }

    /// <summary>The HTTP port; 0 selects a free port.</summary>
    public required int HttpPort { get; init; }

    /// <summary>The Riak Protocol Buffers port on the same host; 0 selects a free port, null disables it.</summary>
    public int? RiakPort { get; init; }

    /// <summary>Whether that port rejects every message until the client has sent StartTLS.</summary>
    public bool RiakRequiresTls { get; init; }

    /// <summary>The port of the DynamoDB API on the same host; 0 selects a free port, null disables it.</summary>
    public int? DynamoDbPort { get; init; }

    /// <summary>The access keys of the DynamoDB API. A node that requires a token must have at least one.</summary>
    internal ImmutableArray<AccessKeySetting> DynamoDbAccessKeys { get; init; } = [];

    /// <summary>The origins of the web pages that may call the DynamoDB API.</summary>
    internal ImmutableArray<string> DynamoDbCorsOrigins { get; init; } = [];

    /// <summary>The URLs that stream triggers may call.</summary>
    internal IReadOnlyList<TriggerTarget> TriggerTargets { get; init; } = [];

    /// <summary>The cluster's region, and the peers of its global tables.</summary>
    internal RegionSetting Region { get; init; } = RegionSetting.Default;

    /// <summary>The S3 server for exports, imports and off-site backups; null for none.</summary>
    internal S3Settings? S3 { get; init; }

    /// <summary>The settings of off-site backups; null if they have no location.</summary>
    internal OffsiteSettings? Offsite { get; init; }

    /// <summary>The names of the ports that may listen beyond loopback without authentication.</summary>
    internal IReadOnlyList<string> InsecurePorts { get; init; } = [];

    /// <summary>Whether the HTTP port requires a token.</summary>
    internal bool HasToken => HttpToken is not null || HttpTokenFile.Length > 0 || HttpTokens.Length > 0;

    /// <summary>Warnings about access keys whose limits to tables have no effect.</summary>
    internal IEnumerable<string> AccessKeyWarnings => AccessKeySetting.Warnings(DynamoDbAccessKeys, HasToken);

    /// <summary>Warnings about settings that are misplaced, overridden or unused.</summary>
    internal ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>Warnings about the content of the token files.</summary>
    internal ImmutableArray<TokenFileWarning> TokenFileWarnings { get; init; } = [];

    /// <summary>The advertised HTTP URL; "" to derive it from the host and port.</summary>
    public string HttpUrl { get; init; } = "";

    /// <summary>The bearer token that grants every permission; null for none.</summary>
    public required string? HttpToken
    {
        get;
        init
        {
            field = value;
            HttpTokenFile = "";
        }
    }

    /// <summary>The file that <see cref="HttpToken"/> was read from; "" for none.</summary>
    /// <remarks>The file holds one token per line and is reloaded when it changes.</remarks>
    public string HttpTokenFile { get; init; } = "";

    /// <summary>Additional bearer tokens, each with its permission.</summary>
    internal ImmutableArray<TokenSetting> HttpTokens { get; init; } = [];

    /// <summary>The HTTPS certificate file (PKCS #12 or PEM); null for plain HTTP.</summary>
    public required string? HttpCertificate { get; init; }

    /// <summary>The certificate file's password.</summary>
    public required string HttpCertificatePassword { get; init; }

    /// <summary>The PEM file with the certificate's private key; "" if the certificate file has it.</summary>
    internal string HttpCertificateKeyFile { get; init; } = "";

    /// <summary>The maximum number of concurrent HTTP requests.</summary>
    public required int HttpMaxConcurrent { get; init; }

    /// <summary>The time allowed for in-flight HTTP requests to finish during shutdown.</summary>
    public required TimeSpan HttpDrainTimeout { get; init; }

    /// <summary>The time for which a stopping node fails its health checks but keeps serving.</summary>
    public TimeSpan HttpShutdownDelay { get; init; }

    /// <summary>The longest time for which a starting node warms up before it reports that it is ready.</summary>
    public TimeSpan WarmUpTimeout { get; init; }

    /// <summary>The value of <c>dynamo.node.rehearsal</c>, which has no effect.</summary>
    public required bool Rehearses { get; init; }

    /// <summary>The complete HOCON configuration, including the <c>akka</c> section.</summary>
    public required Config Hocon { get; init; }

    /// <summary>The value of <c>dynamo.log.akka</c>.</summary>
    internal string AkkaLogLevel { get; init; } = "error";

    /// <summary>Loads the same file and assignments again; null without a file, or if it was a pipe.</summary>
    internal Func<NodeConfig>? LoadAgain { get; init; }

    /// <summary>The text of reference.conf.</summary>
    public static string Reference => Resource.Text("reference.conf");

    /// <summary>Reads and validates a configuration.</summary>
    /// <param name="file">A HOCON file; null for none.</param>
    /// <param name="assignments">Command-line settings, each <c>key=value</c>, which override the file.</param>
    /// <exception cref="ConfigException">The configuration is invalid; the exception lists all errors.</exception>
    public static NodeConfig Load(string? file, IEnumerable<string> assignments)
    {
        ArgumentNullException.ThrowIfNull(assignments);
        return Load(file, [.. assignments], pipedTokens: []);
    }

    private static NodeConfig Load(string? file, string[] assignments, Dictionary<string, string[]> pipedTokens)
    {
        var errors = new List<string>();
        var hocon = new HoconReader(errors);
        var config = hocon.ReadAll(file, assignments) ?? throw new ConfigException(errors);
        var reader = new SettingsReader(config, errors) { UnsetFields = hocon.UnsetFields, PipedTokens = pipedTokens };
        var reference = ConfigurationFactory.ParseString(Reference);
        reader.CheckKeys("dynamo", reference);
        IgnoredSettings.CheckMisplaced(reader, reference);
        string[] misplaced = [.. reader.Warnings];
        var read = Read(reader, config, errors);
        reader.LocateErrors();

        // A misplaced setting is the likely reason why a required one is missing.
        if (errors.Count > 0) throw new ConfigException([.. errors, .. misplaced]);
        return file is null || hocon.HasReadPipe ? read!
            : read! with { LoadAgain = () => Load(file, assignments, pipedTokens) };
    }

    /// <summary>Whether only processes on this machine can connect to Akka.Remote.</summary>
    internal bool IsLocalOnly => ExposedPort.IsLoopback(RemoteListenHost);

    /// <summary>The host name or IP address that Akka.Remote listens on.</summary>
    internal string RemoteListenHost => Akka.BindHost.Length > 0 ? Akka.BindHost : Akka.Host;

    /// <summary>Returns the HTTP URL that this node advertises to other nodes and, through them, to clients.</summary>
    /// <param name="port">The port actually bound, which matters when the configured port is 0.</param>
    public string AnnouncedHttp(int port) =>
        HttpUrl.Length > 0 ? HttpUrl : HttpUrlSetting.Of(HttpCertificate is null ? "http" : "https", HttpHost, Akka.Host, port);

    /// <summary>Returns a summary. The default of a record would print tokens, keys and passwords.</summary>
    public override string ToString() => $"{nameof(NodeConfig)} {{ Node = {Node}, Akka = {Akka} }}";

    private static NodeConfig? Read(SettingsReader reader, Config config, List<string> errors)
    {
        var name = reader.Required("dynamo.node.name");
        var before = errors.Count;
        var endpoint = AkkaEndpoint.Read(reader);
        List<MemberSetting> members = [.. reader.Entries("dynamo.cluster.members")
            .Select(entry => MemberSetting.Read(entry, name, endpoint, errors)).OfType<MemberSetting>()];
        var address = reader.Text("dynamo.node.address");
        var self = members.Find(m => m.Member.Node.Name == name);
        if (self is not null && address.Length > 0)
            errors.Add($"dynamo.node.address must not be set, because {name} is listed in dynamo.cluster.members.");
        else if (address.Length > 0 && name.Length > 0) self = MemberSetting.OfJoining(name, address, errors);
        // If the member list itself is invalid, do not also report members as missing.
        var isListValid = errors.Count == before && !reader.IsInInvalidSection("dynamo.cluster.members");
        if (isListValid && members.Count == 0)
            errors.Add(
                "dynamo.cluster.members is empty; it must list the initial members, such as [\"node1@127.0.0.1:9001\"].");
        else if (isListValid && self is null && name.Length > 0 && endpoint is { Host: not "", Port: not "" })
            self = MemberSetting.OfJoining(name, endpoint, errors);
        else if (isListValid && self is null && name.Length > 0)
            errors.Add(
                $"dynamo.node.name is \"{name}\", which is not in dynamo.cluster.members; a node that joins later "
                + "needs dynamo.node.address.");
        List<MemberSetting> contacts = [.. reader.Entries("dynamo.node.contacts")
            .Select(entry => MemberSetting.Read(entry, name, endpoint, errors, "dynamo.node.contacts"))
            .OfType<MemberSetting>()];
        var partitions = reader.Number("dynamo.cluster.partitions", PartitionId.MinCount, PartitionId.MaxCount);
        var target = reader.Number("dynamo.cluster.target-n-val", 1, BucketProperties.MaxNVal);
        var bootstrap = ReadBootstrapConfiguration(reader, (int)partitions, (int)target, members, errors);
        var engine = reader.Choice("dynamo.storage.engine", "sqlite", "buffered", "memory", "akka-persistence");
        var persistence = PersistenceSetting.Read(reader, isSelected: engine == "akka-persistence", errors);
        var memory = engine == "memory";
        var storage = ReadStorage(reader, isBuffered: engine == "buffered") with
        {
            EncryptionKeyFile = EncryptionSetting.Read(reader, engine, errors),
        };
        var akka = ReadAkka(reader, self, endpoint, errors);
        var settings = ReadSettings(reader, errors) with
        {
            InitialBuckets = BucketSetting.Read(reader, target, errors),
            UnsyncedSetting = memory ? "dynamo.storage.engine = memory"
                : !persistence.IsSelected && storage.Sync != SyncMode.Full ? "dynamo.storage.sync = process" : null,
        };
        if (akka is not null) akka = akka with { Settings = settings };
        var (token, tokenFile, tokens) = TokenSetting.Read(reader, errors);
        var (httpCertificate, httpKeyFile) = TlsSetting.ReadCertificate(reader, "dynamo.http.tls", errors);
        var httpHost = reader.Required("dynamo.http.host");
        var httpPort = reader.Number("dynamo.http.port", 0, 65535);
        var httpUrl = HttpUrlSetting.Read(reader, errors);
        var riakPort = reader.NumberOrOff("dynamo.riak.port", 0, 65535);
        var riakRequiresTls = reader.SwitchOrAuto("dynamo.riak.require-tls", auto: httpCertificate.Length > 0);
        if (riakPort is not null && riakRequiresTls && !reader.Switch("dynamo.http.tls.enabled"))
            errors.Add("dynamo.riak.require-tls is on, but dynamo.http.tls is not enabled; enable it or turn require-tls off.");
        var requiresToken = token is not null || tokenFile.Length > 0 || tokens.Count > 0;
        var region = RegionSetting.Read(reader, errors);
        var (dynamoDbPort, accessKeys) = AccessKeySetting.Read(reader, requiresToken, errors);
        var (s3, offsite) =
            ObjectStorageSetting.Read(reader, isEncrypted: storage.EncryptionKeyFile is not null, accessKeys, errors);
        var insecurePorts = ExposedPort.ReadInsecure(reader, errors);
        var corsOrigins = CorsSetting.Read(reader, errors);
        var triggerTargets = TriggerTargetSetting.Read(reader, errors);
        var concurrent = reader.Number("dynamo.http.max-concurrent", 1, 1_000_000);
        var drain = reader.Duration("dynamo.http.drain-timeout", TimeSpan.Zero, TimeSpan.FromHours(1));
        var shutdownDelay = reader.Duration("dynamo.http.shutdown-delay", TimeSpan.Zero, TimeSpan.FromHours(1));
        var warmUp = reader.Duration("dynamo.node.warm-up-timeout", TimeSpan.Zero, TimeSpan.FromHours(1));
        var logLevel = reader.Choice("dynamo.log.akka", "error", "warning", "info", "debug");
        if (!reader.IsSet("dynamo.log.akka")
            && reader.Peek("akka.loglevel").Equals("DEBUG", StringComparison.OrdinalIgnoreCase)) logLevel = "debug";
        reader.Choice("dynamo.log.format", "text", "json");
        var traceKeys = reader.Switch("dynamo.trace.keys");
        var rehearses = reader.Switch("dynamo.node.rehearsal");
        reader.Choice("dynamo.tombstones.truncate-clocks", "safe", "paper");
        var (keys, keyFile) = ReadKeys(reader, errors);
        var link = LinkSetting.Read(reader, errors);
        if (bootstrap is null || akka is null) return null;
        HashSet<NodeId> known = [.. members.Concat(contacts).Append(self!).Select(static m => m.Member.Node)];
        BucketSetting.CheckMembers(reader, settings.InitialBuckets, known.Count);
        IgnoredSettings.CheckAkka(reader, akka, persistence.IsSelected);
        return new NodeConfig
        {
            Node = new DynamoActorOptions
            {
                Self = self!.Member.Node,
                BootstrapConfig = bootstrap,
                Endpoints = members.Append(self).Concat(contacts).DistinctBy(static m => m.Member.Node)
                    .ToImmutableSortedDictionary(static m => m.Member.Node, static m => m.Endpoint),
                Contacts = [.. contacts.Select(static m => m.Member.Node).Distinct()],
                ClusterKey = keys[0],
                OtherClusterKeys = [.. keys.Skip(1)],
                ClusterKeyFile = keyFile,
                TraceKeys = traceKeys,
                Link = link,
                Settings = settings,
            },
            Akka = akka with { LogsEverything = logLevel == "debug" },
            Storage = memory ? null : storage,
            Persistence = persistence,
            HttpHost = httpHost,
            HttpPort = (int)httpPort,
            HttpUrl = httpUrl,
            RiakPort = (int?)riakPort,
            RiakRequiresTls = riakRequiresTls,
            Region = region,
            S3 = s3,
            Offsite = offsite,
            DynamoDbPort = dynamoDbPort,
            DynamoDbAccessKeys = [.. accessKeys],
            DynamoDbCorsOrigins = corsOrigins,
            TriggerTargets = triggerTargets,
            InsecurePorts = insecurePorts,
            Warnings = [.. reader.Warnings],
            TokenFileWarnings = [.. reader.TokenFileWarnings],
            HttpToken = token,
            HttpTokenFile = tokenFile,
            HttpTokens = [.. tokens],
            HttpCertificate = httpCertificate.Length == 0 ? null : httpCertificate,
            HttpCertificatePassword = reader.Secret("dynamo.http.tls.password"),
            HttpCertificateKeyFile = httpKeyFile,
            HttpMaxConcurrent = (int)concurrent,
            HttpDrainTimeout = drain,
            HttpShutdownDelay = shutdownDelay,
            WarmUpTimeout = warmUp,
            Rehearses = rehearses,
            AkkaLogLevel = logLevel,
            Hocon = config,
        };
    }

    // The first key is the one that this node presents; the others are also accepted.
    private static (string[] Keys, string File) ReadKeys(SettingsReader reader, List<string> errors)
    {
        // Some environment variables include the quotes. Every version strips them, so that all nodes agree on the key.
        var key = SecretLines.Unquoted(reader.Secret("dynamo.cluster.key").Trim());
        var file = reader.File("dynamo.cluster.key-file");
        if (file.Length == 0) return ([key], "");
        if (key.Length > 0) errors.Add("dynamo.cluster.key and dynamo.cluster.key-file are both set; remove one.");
        if (ReloadableFile<string[]>.Open(file, SecretLines.Keys, out var error) is { } keyFile) return (keyFile.Current, file);
        errors.Add($"dynamo.cluster.key-file is \"{file}\", which {error}.");
        return ([key], "");
    }

    private static BootstrapConfig? ReadBootstrapConfiguration(
        SettingsReader reader, int partitions, int target, List<MemberSetting> members, List<string> errors)
    {
        var name = reader.Required("dynamo.cluster.name");
        if (partitions > 0 && !PartitionId.IsValidCount(partitions))
            errors.Add($"dynamo.cluster.partitions is {partitions}; it must be a power of two, 8 to 65536.");
        if (errors.Count > 0) return null;
        var ring = members.Select(static m => m.Member);
        if (BootstrapConfig.TryCreate(name, partitions, target, ring, out var bootstrap,
            out var error)) return bootstrap;
        errors.Add($"dynamo.cluster is invalid: {error}");
        return null;
    }

    private static SqliteOptions ReadStorage(SettingsReader reader, bool isBuffered)
    {
        var buffer = new BufferLimits
        {
            MaxWrites = (int)reader.Number("dynamo.storage.buffer.max-writes", 1, 32_768),
            MaxBytes = reader.Size("dynamo.storage.buffer.max-bytes", 64 << 10, 128 << 20),
        };
        var reserve = reader.SizeOrAuto("dynamo.storage.reserve", 0, 1L << 40, auto: -1);
        return new SqliteOptions
        {
            Folder = reader.Required("dynamo.storage.folder").Length == 0 ? "" : reader.File("dynamo.storage.folder"),
            Sync = reader.Choice("dynamo.storage.sync", "full", "process") == "full" ? SyncMode.Full : SyncMode.Process,
            CacheBytes = reader.Size("dynamo.storage.cache", 64 << 10, 64L << 30),
            RowCacheBytes = reader.SizeOrAuto(
                "dynamo.storage.row-cache", 0, 64L << 30, SqliteOptions.RowCacheFor(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)),
            RedoLogBytes = reader.Size("dynamo.storage.redo-log", 0, 2L << 30),
            ReserveBytes = reserve < 0 ? null : reserve,
            MaxBatch = (int)reader.Number("dynamo.storage.max-batch", 1, 100_000),
            Buffer = isBuffered ? buffer : null,
        };
    }

    private static AkkaSettings? ReadAkka(
        SettingsReader reader, MemberSetting? self, AkkaEndpoint endpoint, List<string> errors)
    {
        const string providerKey = "akka.actor.provider";
        if (reader.Peek(providerKey) is var provider && provider.Split(',')[0].Trim()
            is "local" or "remote" or "Akka.Actor.LocalActorRefProvider" or "Akka.Remote.RemoteActorRefProvider")
            reader.AddError(
                providerKey,
                $"{providerKey} is \"{provider}\", but a node needs Akka.Cluster, which includes Akka.Remote. "
                + "Set it to cluster, or remove it.");
        var host = reader.Text("dynamo.remote.host");
        var port = (int)reader.Number("dynamo.remote.port", 0, 65535);
        var bindHost = reader.Text("dynamo.remote.bind-host");
        var (certificate, keyFile) = TlsSetting.ReadCertificate(reader, "dynamo.remote.tls", errors);
        var (dialled, callers) = (reader.Switch("dynamo.remote.tls.verify-dialled"), reader.Switch("dynamo.remote.tls.verify-callers"));
        if (callers && !dialled) errors.Add("dynamo.remote.tls.verify-callers requires verify-dialled to be on.");
        var caFile = TlsSetting.ReadCaFile(reader, hasTls: certificate.Length > 0, dialled, errors);
        if (self is null) return null;
        return new AkkaSettings
        {
            Self = self.Member.Node,
            Host = host.Length > 0 ? host : self.Endpoint.Host,
            Port = port > 0 ? port : self.Endpoint.Port,
            BindHost = bindHost.Length == 0 && self.UsesAkka ? endpoint.BindHost : bindHost,
            TlsCertificate = certificate,
            TlsPassword = reader.Secret("dynamo.remote.tls.password"),
            TlsKeyFile = keyFile,
            TlsCaFile = caFile,
            TlsVerifiesDialled = dialled,
            TlsVerifiesCallers = callers,
        };
    }

    private static NodeSettings ReadSettings(SettingsReader reader, List<string> errors)
    {
        var millisecond = TimeSpan.FromMilliseconds(1);
        var (second, year) = (TimeSpan.FromSeconds(1), TimeSpan.FromDays(365));
        var settings = new NodeSettings
        {
            RequestTimeout = reader.Duration("dynamo.requests.timeout", millisecond, TimeSpan.FromHours(1)),
            PartitionIndexesFrom = (int)reader.Number("dynamo.dynamodb.partition-indexes-from", 1, 10_000),
            VectorCacheBytes =
                reader.SizeOrAuto("dynamo.storage.vector-cache", 0, 1L << 40, auto: -1) is >= 0 and var vectorBytes
                    ? vectorBytes
                    : null,
            StreamRetention = reader.Duration(
                "dynamo.dynamodb.stream-retention", TimeSpan.FromMinutes(1), TimeSpan.FromDays(35)),
            ReplicaTimeout = reader.Duration("dynamo.requests.replica-timeout", millisecond, TimeSpan.FromMinutes(1)),
            MaxRequestsInFlight = (int)reader.Number("dynamo.requests.max-in-flight", 1, 1_000_000),
            MinRequestsInFlight = (int)reader.Number("dynamo.requests.min-in-flight", 1, 1_000_000),
            QueueTarget = reader.Duration("dynamo.requests.queue-target", millisecond, TimeSpan.FromMinutes(1)),
            MaxStoreBacklog = (int)reader.Number("dynamo.storage.max-backlog", 1, 65_536),
            BackgroundTarget = reader.Duration("dynamo.background.queue-target", millisecond, TimeSpan.FromMinutes(1)),
            MinTransferRate = reader.Size("dynamo.background.min-transfer-rate", 256 << 10, 1L << 40),
            MaxTransferRate = reader.Size("dynamo.background.max-transfer-rate", 256 << 10, 1L << 40),
            MaxValueBytes = (int)reader.Size("dynamo.requests.max-value-bytes", 1, 16 << 20),
            ListPageKeys = (int)reader.Number("dynamo.requests.list-page-keys", 1, 100_000),
            WatchLogBytes = reader.Size("dynamo.watch.log-size", 1 << 10, 1 << 30),
            MaxWatchers = (int)reader.Number("dynamo.watch.max-watchers", 1, 1_000_000),
            HealAfter = reader.DurationOrOff("dynamo.healing.after", second * 30, year),
            RequiresContacts = reader.Switch("dynamo.node.require-contacts"),
            FinalizesUpgrades = reader.Choice("dynamo.upgrade.finalize", "manual", "auto") == "auto",
            StoppedMembers = reader.NodeNames("dynamo.upgrade.stopped-members"),
            SiblingsWarn = (int)reader.Number("dynamo.siblings.warn", 1, 4096),
            SiblingsMax = (int)reader.Number("dynamo.siblings.max", 1, 4096),
            MaxRecordBytes = reader.Size("dynamo.siblings.max-record-bytes", 1, 1 << 30),
            LeaseBlock = (int)reader.Number("dynamo.storage.lease-block", 1, 1_000_000),
            MaxHintsPerOwner = reader.Number("dynamo.handoff.max-hints", 0, 100_000_000),
            HandoffWindow = (int)reader.Number("dynamo.handoff.window", 1, 10_000),
            HandoffPerSecond = (int)reader.Number("dynamo.handoff.per-second", 1, 1_000_000),
            SyncEvery = reader.DurationOrOff("dynamo.anti-entropy.round", second, year),
            SyncAfterReturn = reader.Duration("dynamo.anti-entropy.after-return", TimeSpan.Zero, TimeSpan.FromHours(1)),
            SyncPause = reader.Duration("dynamo.anti-entropy.pause", TimeSpan.Zero, TimeSpan.FromMinutes(1)),
            SyncWindow = (int)reader.Number("dynamo.anti-entropy.window", 1, 10_000),
            SyncKeysPerSecond = (int)reader.Number("dynamo.anti-entropy.keys-per-second", 1, 1_000_000),
            LinkBytesPerSecond = reader.SizeOrOff("dynamo.link.bytes-per-second", 1000, 1L << 40),
            TreeExpiry = reader.Duration("dynamo.anti-entropy.tree-expiry", second, year),
            ReapEvery = reader.DurationOrOff("dynamo.tombstones.reap-every", second, TimeSpan.FromDays(1)),
            ReapAfter = reader.Duration("dynamo.tombstones.reap-after", TimeSpan.Zero, year),
            ReapBatch = (int)reader.Number("dynamo.tombstones.batch", 1, 10_000),
            FenceEvery = reader.Duration("dynamo.tombstones.fence-every", 10 * millisecond, TimeSpan.FromMinutes(1)),
            PruneAbove = (int)reader.Number("dynamo.tombstones.shorten-clocks-above", 1, 10_000),
            MaxClockSkew = reader.Duration("dynamo.expiry.max-clock-skew", TimeSpan.Zero, TimeSpan.FromHours(1)),
            PingEvery = reader.Duration(
                "dynamo.failure-detector.ping-every", 10 * millisecond, TimeSpan.FromMinutes(1)),
            SuspectAfter = (int)reader.Number("dynamo.failure-detector.suspect-after", 1, 100),
            GossipEvery = reader.Duration("dynamo.gossip.every", 10 * millisecond, TimeSpan.FromHours(1)),
        };
        if (settings.MaxRecordBytes < settings.MaxValueBytes)
            errors.Add(
                "dynamo.siblings.max-record-bytes must be at least dynamo.requests.max-value-bytes.");
        return settings;
    }
}

/// <summary>An invalid configuration. The message lists every error, one per line.</summary>
/// <param name="errors">The error messages; at least one.</param>
internal sealed class ConfigException(IReadOnlyList<string> errors) : Exception(string.Join('\n', errors))
{
    /// <summary>The error messages.</summary>
    public IReadOnlyList<string> Errors { get; } = errors;
}

/// <summary>The text resources embedded in this assembly.</summary>
internal static class Resource
{
    public static string Text(string name)
    {
        using var stream = typeof(Resource).Assembly.GetManifestResourceStream(name)
            ?? throw new InvalidOperationException($"The embedded resource {name} is missing.");
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
