using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence;
using Dynamo.Actors.Testing;
using Dynamo.Platform;
using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>
/// Adding the client does not affect an application's own Akka cluster, JSON messages, snapshots or TLS.
/// </summary>
public sealed class ApplicationTests(ThreeNodes nodes) : IClassFixture<ThreeNodes>, IDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);
    private readonly string _folder = Directory.CreateTempSubdirectory("dynamo-shop-").FullName;

    public sealed record Order(string Item, int Count);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Messages_snapshots_and_certificates_keep_working_alongside_the_client()
    {
        foreach (var name in (string[])["before", "after"])
        {
            var folder = Path.Combine(_folder, name);
            DevelopmentCertificates.Create(
                new CertificateOptions { Folder = folder, Hosts = [$"{name}.example.org"], Password = "secret" },
                DateTimeOffset.UtcNow);
        }

        using var before = ActorSystem.Create("shop", Settings("before"));
        var cart = before.ActorOf(Props.Create(() => new Cart()), "cart");
        Assert.Equal("saved", await cart.Ask<string>(new Order("milk", 1), TestTimeout));
        using var after = ActorSystem.Create("shop", Settings("after").WithFallback(DynamoClient.DefaultConfig()));
        await using var client = DynamoClient.Start(after, new DynamoClientOptions { Contacts = [nodes.Contact(1)] });
        Assert.IsType<Stored>((await client.Put("shop", "cart", "milk"u8.ToArray())).Outcome);

        // Members of one cluster, one with and one without the client.
        await Cluster.Get(before).JoinAsync(Cluster.Get(before).SelfAddress);
        await Cluster.Get(after).JoinAsync(Cluster.Get(before).SelfAddress);
        await Eventually(
            "both are members", () => Cluster.Get(before).State.Members.Count(static m => m.Status == MemberStatus.Up) == 2);
        var remote = await after.ActorSelection($"{Cluster.Get(before).SelfAddress}/user/cart").ResolveOne(TestTimeout);
        Assert.Equal(new Order("milk", 1), await remote.Ask<Order>("what is in it?", TestTimeout));

        // A snapshot saved without the client can be recovered with it.
        var own = after.ActorOf(Props.Create(() => new Cart()), "cart");
        Assert.Equal(new Order("milk", 1), await own.Ask<Order>("what is in it?", TestTimeout));
        await Task.WhenAll(before.Terminate(), after.Terminate());
    }

    [Fact]
    public void DefaultConfig_only_adds_settings_and_overrides_none()
    {
        using var plain = ActorSystem.Create("shop", Settings("none"));
        using var with = ActorSystem.Create("shop", Settings("none").WithFallback(DynamoClient.DefaultConfig()));
        var (old, now) = (Flat(plain), Flat(with));
        Assert.InRange(old.Count, 200, 5_000);
        Assert.Empty(old.Except(now));
        Assert.All(
            now.Except(old), static added => Assert.Contains("dynamo", added, StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task With_DefaultConfig_an_application_without_Akka_Remote_can_message_node_actors_by_path()
    {
        using (var before = ActorSystem.Create("shop", Snapshots()))
        {
            var first = before.ActorOf(Props.Create(() => new Cart()));
            Assert.Equal("saved", await first.Ask<string>(new Order("milk", 1), TestTimeout));
        }

        using var shop = ActorSystem.Create("shop", Snapshots().WithFallback(DynamoClient.DefaultConfig()));
        var gateway = shop.ActorSelection($"akka.tcp://dynamo@{nodes.Contact(1)}{ClientProtocol.GatewayPath}");
        Assert.Equal(3, (await gateway.Ask<RingSnapshot>(new RingRequest(null), TestTimeout)).Ring!.Members.Length);

        // JSON with type names is deserialized from the application's own snapshots, but not from remote messages.
        shop.ActorOf(Props.Create(() => new Cart()), "cart");
        using var outsider = ActorSystem.Create("stranger", Settings("none"));
        var address = ((ExtendedActorSystem)shop).Provider.DefaultAddress;
        Assert.Equal("127.0.0.1", address.Host);
        var cart = outsider.ActorSelection($"{address}/user/cart");
        cart.Tell(new Order("bread", 2));
        Assert.Equal(new Order("milk", 1), await cart.Ask<Order>("what is in it?", TestTimeout));
        await Task.WhenAll(shop.Terminate(), outsider.Terminate());
    }

    [Fact]
    public void TlsConfig_also_encrypts_the_application_unless_its_own_settings_take_precedence()
    {
        const string Section = "akka.remote.dot-netty.tcp";
        var tls = DynamoClient.TlsConfig("client.pfx", "secret", true);
        Assert.True(tls.GetBoolean($"{Section}.enable-ssl"));
        Assert.Equal("client.pfx", tls.GetString($"{Section}.ssl.certificate.path"));
        Assert.False(Settings("none").WithFallback(tls).GetBoolean($"{Section}.enable-ssl"));
    }

    // Returns every setting with its effective value across all fallback layers.
    private static HashSet<string> Flat(ActorSystem system)
    {
        HashSet<string> paths = [];
        for (var file = system.Settings.Config; file is not null; file = file.Fallback)
            if (file.Root.IsObject()) paths.UnionWith(Paths("", file.Root));
        return [.. paths.Select(path => $"{path} = {system.Settings.Config.GetValue(path)}")];
    }

    private static IEnumerable<string> Paths(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => Paths($"{path}{(path.Length > 0 ? "." : "")}\"{item.Key}\"", item.Value))
        : [path];

    private Config Settings(string certificate) => ConfigurationFactory.ParseString($$"""
        akka {
          actor.provider = cluster
          cluster.downing-provider-class = ""
          remote.dot-netty.tcp {
            hostname = 127.0.0.1
            port = 0
            enable-ssl = {{(certificate == "none" ? "off" : "on")}}
            ssl {
              suppress-validation = on
              certificate.path = "{{DevelopmentCertificates.NodeFile(Path.Combine(_folder, certificate), "node")}}"
              certificate.password = secret
            }
          }
        }
        """).WithFallback(Snapshots());

    private Config Snapshots() => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = ERROR
          persistence {
            journal.plugin = akka.persistence.journal.inmem
            snapshot-store { plugin = akka.persistence.snapshot-store.local, local.dir = "{{_folder}}" }
          }
        }
        """);

    private sealed class Cart : ReceivePersistentActor
    {
        private Order? _order;

        public Cart()
        {
            IActorRef? replyTo = null;
            Recover<SnapshotOffer>(offer => _order = (Order)offer.Snapshot);
            Command<Order>(order =>
            {
                (_order, replyTo) = (order, Sender);
                SaveSnapshot(order);
            });
            Command<SaveSnapshotSuccess>(_ => replyTo.Tell("saved"));
            Command<SaveSnapshotFailure>(failed => replyTo.Tell(failed.Cause.Message));
            Command<string>(_ => Sender.Tell(_order));
        }

        public override string PersistenceId => "cart";
    }
}
