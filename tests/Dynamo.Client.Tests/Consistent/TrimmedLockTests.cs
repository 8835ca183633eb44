using System.Runtime.Loader;
using System.Text.Json;
using Dynamo.Embedded;

namespace Dynamo.Client.Tests.Consistent;

/// <summary>Locks without reflection-based JSON, which a trimmed application switches off.</summary>
public sealed class TrimmedLockTests
{
    private const string Switch = "System.Text.Json.JsonSerializer.IsReflectionEnabledByDefault";

    // The serializer reads the switch once. So the test runs on private copies of it and of our assemblies.
    [Fact]
    public async Task A_lock_works_without_reflection_based_JSON()
    {
        Assert.True(JsonSerializer.IsReflectionEnabledByDefault);
        AppContext.SetSwitch(Switch, false);
        try
        {
            var copy = new PrivateCopies().LoadFromAssemblyName(typeof(TrimmedLockTests).Assembly.GetName());
            var run = copy.GetType(typeof(Application).FullName!)!.GetMethod(nameof(Application.Run))!;
            await (Task)run.Invoke(null, null)!;
        }
        finally
        {
            AppContext.SetSwitch(Switch, true);
        }
    }

    private static class Application
    {
        public static async Task Run()
        {
            Assert.False(JsonSerializer.IsReflectionEnabledByDefault);
            await using var cluster = EmbeddedCluster.Start(new EmbeddedOptions { Nodes = 3, Partitions = 8 });
            await cluster.CreateBucketType(ConsistentCluster.Type, ConsistentCluster.Properties);
            await using var client = cluster.Connect();
            await using var held = await client.CreateLock(ConsistentCluster.Bucket("locks"), "k").AcquireAsync();
            Assert.Null(await client.CreateLock(ConsistentCluster.Bucket("locks"), "k").TryAcquireAsync());
        }
    }

    private sealed class PrivateCopies : AssemblyLoadContext
    {
        protected override System.Reflection.Assembly? Load(System.Reflection.AssemblyName name) =>
            name.Name is "System.Text.Json" || name.Name!.StartsWith("Dynamo.", StringComparison.Ordinal)
                ? LoadFromAssemblyPath(Default.LoadFromAssemblyName(name).Location)
                : null;
    }
}
