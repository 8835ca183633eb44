using Akka.Actor;
using Akka.Configuration;
using Akka.MultiNode.TestAdapter;
using Akka.TestKit;
using Akka.TestKit.Xunit2;

namespace Akka.Remote.TestKit;

public sealed record RoleName(string Name);

public abstract class MultiNodeConfig
{
    public Config CommonConfig { get; set; } = Config.Empty;

    internal List<RoleName> Roles { get; } = [];

    public RoleName Role(string name)
    {
        Roles.Add(new RoleName(name));
        return Roles[^1];
    }
}

/// <summary>One role of a spec. The processes signal each other with files in a shared directory.</summary>
public abstract class MultiNodeSpec : TestKitBase, IDisposable
{
    private const string Remoting = """
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        """;

    protected MultiNodeSpec(MultiNodeConfig config, Type type)
        : base(new XunitAssertions(), config.CommonConfig.WithFallback(Remoting), type.Name)
    {
        Roles = config.Roles;
        TestConductor.Signal(Myself, "address", ((ExtendedActorSystem)Sys).Provider.DefaultAddress.ToString());
    }

    public IReadOnlyList<RoleName> Roles { get; }

    public RoleName Myself { get; } = RoleProcess.Role;

    public TestConductor TestConductor { get; } = RoleProcess.Conductor;

    protected abstract int InitialParticipantsValueFactory { get; }

    public bool IsNode(params RoleName[] nodes) => nodes.Contains(Myself);

    public void RunOn(Action action, params RoleName[] nodes)
    {
        if (IsNode(nodes)) action();
    }

    /// <summary>Returns the root path of a role's actor system. Call it after a barrier.</summary>
    public ActorPath Node(RoleName role) => new RootActorPath(Address.Parse(TestConductor.Read(role, "address")));

    /// <summary>Waits for every role that has not been killed. Each name may be used once.</summary>
    public void EnterBarrier(string name)
    {
        TestConductor.Signal(Myself, $"at-{name}");
        AwaitAssert(
            () => Xunit.Assert.All(Roles, role => Xunit.Assert.True(
                TestConductor.HasSignalled(role, $"at-{name}") || TestConductor.HasSignalled(role, TestConductor.Killed),
                $"{role.Name} has not reached the barrier {name}.")),
            Sys.Settings.Config.GetTimeSpan("akka.testconductor.barrier-timeout", TimeSpan.FromSeconds(30)),
            TimeSpan.FromMilliseconds(50));
    }

    public void Dispose()
    {
        AfterTermination();
        GC.SuppressFinalize(this);
    }

    protected virtual void AfterTermination()
    {
    }
}

/// <summary>The signals of one run of a spec.</summary>
public sealed class TestConductor(string directory)
{
    internal const string ExitRequested = "exit", Killed = "killed", Failed = "failed";

    /// <summary>Asks the test host to kill a role's process. The next barrier waits until it has.</summary>
    public Task Exit(RoleName role, int exitCode)
    {
        Signal(role, ExitRequested, $"{exitCode}");
        return Task.CompletedTask;
    }

    internal void Signal(RoleName role, string name, string text = "") => File.WriteAllText(PathOf(role, name), text);

    internal bool HasSignalled(RoleName role, string name) => File.Exists(PathOf(role, name));

    internal string Read(RoleName role, string name) => File.ReadAllText(PathOf(role, name));

    internal string FailureOf(RoleName role) =>
        HasSignalled(role, Failed) ? Read(role, Failed) : "its process crashed.";

    private string PathOf(RoleName role, string name) =>
        Path.Combine(directory, Uri.EscapeDataString($"{role.Name}.{name}"));
}
