using System.Text;
using Dynamo.Testing;

namespace Dynamo.Core.Tests.Membership;

/// <summary>
/// A bucket type is created and activated cluster-wide, and its buckets inherit the properties that they do not
/// override.
/// </summary>
public class BucketTypesTests
{
    private static readonly NodeId First = new("n01"), Second = new("n02"), Third = new("n03");
    private static readonly Key Typed = Key.Of("kv", "b", "k"), Plain = Key.Of("b", "k");

    [Fact]
    public void An_activated_type_is_usable_on_all_nodes_and_after_restarts()
    {
        var cluster = new VirtualCluster(3);
        AssertUnknown(cluster, First);
        Set(cluster, First, TypedBucket.OfType("kv"), new BucketProperties { NVal = 2 });
        cluster.Run(TimeSpan.FromSeconds(2));
        Assert.All(cluster.Nodes, node => AssertUnknown(cluster, node));
        Assert.All(cluster.Nodes, node => Assert.False(cluster.Machine(node).View!.BucketTypes["kv"].IsActive));

        cluster.Kill(Third);
        Activate(cluster, Second, "kv");
        cluster.Run(TimeSpan.FromMilliseconds(10));
        Assert.IsType<Stored>(cluster.Put(First, Typed, "typed"));
        cluster.Start(Third);
        cluster.Run(TimeSpan.FromSeconds(5));
        Assert.Equal(["typed"], VirtualCluster.Texts(cluster.Get(Third, Typed)));

        foreach (var node in cluster.Nodes) cluster.Kill(node);
        foreach (var node in cluster.Nodes) cluster.Start(node);
        cluster.Run(TimeSpan.FromSeconds(5));
        Assert.All(cluster.Nodes, node => Assert.Equal(["typed"], VirtualCluster.Texts(cluster.Get(node, Typed))));
        Assert.All(cluster.Nodes, node => Assert.Equal(
            new BucketType("kv", new BucketProperties { NVal = 2 }, IsActive: true), Assert.Single(cluster.Machine(node).View!.BucketTypes).Value));
    }

    [Fact]
    public void Buckets_with_the_same_name_and_different_types_are_independent()
    {
        var cluster = WithType("kv");
        Set(cluster, First, TypedBucket.OfType("kv2"), BucketProperties.Standard);
        Activate(cluster, First, "kv2");
        cluster.Put(First, Typed, "typed");
        cluster.Put(First, Plain, "plain");
        cluster.Put(First, Key.Of("kv2", "b", "other"), "v");
        cluster.Put(First, Key.Of("kv2", "c", "k"), "v");
        Assert.Equal(["typed"], VirtualCluster.Texts(cluster.Get(Second, Typed)));
        Assert.Equal(["plain"], VirtualCluster.Texts(cluster.Get(Second, Plain)));
        Assert.Equal(["b"], List(cluster, null));
        Assert.Equal(["b"], List(cluster, TypedBucket.OfType("kv")));
        Assert.Equal(["b", "c"], List(cluster, TypedBucket.OfType("kv2")));
        Assert.Equal(["k"], List(cluster, TypedBucket.Name("kv", "b")));
        Assert.Equal(["other"], List(cluster, TypedBucket.Name("kv2", "b")));
        Assert.IsType<Stored>(cluster.Delete(Second, Typed));
        Assert.IsType<NotFound>(cluster.Get(First, Typed));
        Assert.Empty(List(cluster, TypedBucket.OfType("kv")));
        Assert.Equal(["plain"], VirtualCluster.Texts(cluster.Get(First, Plain)));
    }

    [Fact]
    public void Handoff_and_anti_entropy_cover_typed_buckets()
    {
        var cluster = WithType("kv");
        cluster.Kill(Second);
        cluster.Run(TimeSpan.FromSeconds(30));
        for (var i = 0; i < 30; i++) cluster.Put(First, Key.Of("kv", "b", $"k{i}"), "v");
        cluster.Start(Second);
        Assert.True(cluster.RunUntil(() => cluster.HintsLeft() == 0, TimeSpan.FromMinutes(5)));
        Assert.All(Enumerable.Range(0, 30), i => Assert.False(cluster.Local(Second, Key.Of("kv", "b", $"k{i}")).IsEmpty));
        cluster.Kill(Third, wipe: true);
        cluster.Start(Third);
        cluster.Run(TimeSpan.FromSeconds(30));
        Assert.True(cluster.Repair(Third));
        Assert.All(Enumerable.Range(0, 30), i => Assert.False(cluster.Local(Third, Key.Of("kv", "b", $"k{i}")).IsEmpty));
    }

    [Fact]
    public void The_default_type_and_the_keyword_one_survive_a_restart()
    {
        var type = TypedBucket.OfType(TypedBucket.Default);
        var cluster = new VirtualCluster(3);
        Assert.True(QuorumSize.TryParse("one", out var one));
        var latest = new BucketProperties { AllowMult = false, NVal = 2, R = one, W = QuorumSize.One };
        Set(cluster, First, type, latest);
        cluster.Run(TimeSpan.FromSeconds(5));
        foreach (var node in cluster.Nodes) cluster.Kill(node);
        foreach (var node in cluster.Nodes) cluster.Start(node);
        cluster.Run(TimeSpan.FromSeconds(5));
        foreach (var node in cluster.Nodes)
        {
            var view = cluster.Machine(node).View!;
            Assert.Equal(latest, view.PropertiesOf("any"));
            Assert.Equal(("one", "1"), (view.PropertiesOf("any").R.ToString(), view.PropertiesOf("any").W.ToString()));
            Assert.True(view.PropertiesOf(ClusterSettings.Bucket).AllowMult);
            Assert.Empty(view.BucketTypes);
        }

        cluster.Put(First, Plain, "v");
        Assert.Equal(["b"], List(cluster, null));
        Assert.IsType<Stored>(cluster.SetProperties(First, type, null));
        cluster.Run(TimeSpan.FromSeconds(5));
        Assert.Equal(BucketProperties.Standard, Of(cluster, "any"));
    }

    [Fact]
    public void Invalid_type_operations_are_rejected_with_a_message()
    {
        var cluster = new VirtualCluster(1);
        Assert.Equal("kv is not an existing bucket type.", cluster.SetProperties(First, TypedBucket.ActivationOf("kv"), BucketProperties.Standard).Sentence);
        Assert.Equal("Unknown bucket type: kv", cluster.SetProperties(First, Typed.Bucket, new BucketProperties { NVal = 2 }).Sentence);
        Set(cluster, First, TypedBucket.OfType("kv"), BucketProperties.Standard);
        Activate(cluster, First, "kv");
        Assert.Contains("cannot be reset or deleted", cluster.SetProperties(First, TypedBucket.OfType("kv"), null).Sentence, StringComparison.Ordinal);
        var known = cluster.Machine(First).View!.BucketTypes;
        Assert.Equal("kv is already an active bucket type.", BucketTypes.ValidateNew("kv", known)?.Message);
        Assert.Equal(ErrorCode.AlreadyExists, BucketTypes.ValidateNew("default", known)?.Code);
        Assert.Null(BucketTypes.ValidateNew("other", known));
    }

    [Fact]
    public void No_type_hides_the_sorted_buckets_of_a_consistent_type()
    {
        var cluster = new ConsistentCluster().Cluster;
        Set(cluster, First, TypedBucket.OfType("old:sorted"), BucketProperties.Standard);

        Assert.Contains("would hide", Create($"{ConsistentCluster.Type}:sorted", isConsistent: false).Message);
        Assert.Contains("would hide", Create("old", isConsistent: true).Message);
        Assert.IsType<Stored>(Create("old", isConsistent: false));

        Outcome Create(string type, bool isConsistent) =>
            cluster.SetProperties(First, TypedBucket.OfType(type), new BucketProperties { Consistent = isConsistent });
    }

    [Fact]
    public void A_concurrent_property_change_does_not_undo_an_activation()
    {
        var cluster = new VirtualCluster(3);
        Set(cluster, First, TypedBucket.OfType("kv"), BucketProperties.Standard);
        cluster.Run(TimeSpan.FromSeconds(2));
        cluster.Partition([First], [Second, Third]);
        Activate(cluster, First, "kv");
        for (var n = 1; n < 6; n++) Set(cluster, Third, TypedBucket.OfType("kv"), new BucketProperties { NVal = n });
        cluster.Heal();
        cluster.Run(TimeSpan.FromSeconds(30));
        Assert.All(cluster.Nodes, node => Assert.Equal(
            new BucketType("kv", new BucketProperties { NVal = 5 }, IsActive: true), cluster.Machine(node).View!.BucketTypes["kv"]));
    }

    [Fact]
    public void A_bucket_inherits_the_properties_that_it_does_not_override()
    {
        var cluster = WithType("kv");
        Set(cluster, First, Typed.Bucket, Of(cluster, Typed.Bucket) with { R = QuorumSize.Of(3) });
        Set(cluster, First, TypedBucket.OfType("kv"), new BucketProperties { NVal = 5, R = QuorumSize.One, AllowMult = false });
        Assert.Equal(new BucketProperties { NVal = 5, R = QuorumSize.Of(3), AllowMult = false }, Of(cluster, Typed.Bucket));
        Assert.Equal(new BucketProperties { NVal = 5, R = QuorumSize.One, AllowMult = false }, Of(cluster, TypedBucket.Name("kv", "other")));
        // The override r=3 now exceeds n_val.
        Set(cluster, First, TypedBucket.OfType("kv"), new BucketProperties { NVal = 2 });
        Assert.Equal(new BucketProperties { NVal = 2, R = QuorumSize.All }, Of(cluster, Typed.Bucket));
        Assert.IsType<Stored>(cluster.Put(First, Typed, "v"));
        Assert.Equal(["v"], VirtualCluster.Texts(cluster.Get(Second, Typed)));
        Assert.IsType<Stored>(cluster.SetProperties(First, Typed.Bucket, null));
        Assert.Equal(new BucketProperties { NVal = 2 }, Of(cluster, Typed.Bucket));
        Assert.Equal(BucketProperties.Standard, Of(cluster, "b"));
    }

    // Against a model that keeps each property in a dictionary of its own.
    [Fact]
    public void Inheritance_agrees_with_a_dictionary_for_each_property()
    {
        var random = new Prng(7);
        // A bucket can override neither the data type nor consistency.
        var fields = typeof(BucketProperties).GetProperties().Where(static p =>
            p is { CanWrite: true, Name: not (nameof(BucketProperties.DataType) or nameof(BucketProperties.Consistent)) }).ToArray();
        var changed = new int[fields.Length];
        for (var run = 0; run < 300; run++)
        {
            var cluster = new VirtualCluster(1, seed: (ulong)run + 1, partitions: 8);
            // Sixteen replicas on both sides, so that every quorum fits.
            var (own, type) = (new Dictionary<string, object?>(), new BucketProperties { NVal = BucketProperties.MaxNVal });
            Set(cluster, First, TypedBucket.OfType("kv"), type);
            Activate(cluster, First, "kv");
            for (var step = 0; step < 6; step++)
            {
                var generated = Any.Properties(random) with { NVal = BucketProperties.MaxNVal };
                if (random.Chance(0.4))
                {
                    Set(cluster, First, TypedBucket.OfType("kv"), type = generated);
                }
                else
                {
                    var (set, i) = (Of(cluster, Typed.Bucket) with { }, random.Below(fields.Length));
                    if (!Equals(fields[i].GetValue(set), fields[i].GetValue(generated)))
                    {
                        own[fields[i].Name] = fields[i].GetValue(generated);
                        changed[i]++;
                    }

                    fields[i].SetValue(set, fields[i].GetValue(generated));
                    Set(cluster, First, Typed.Bucket, set);
                }

                var inForce = Of(cluster, Typed.Bucket);
                foreach (var field in fields)
                    Assert.Equal(own.TryGetValue(field.Name, out var value) ? value : field.GetValue(type), field.GetValue(inForce));
            }
        }

        Assert.All(fields.Index().Where(static f => f.Item.Name != nameof(BucketProperties.NVal)), f => Assert.NotEqual(0, changed[f.Index]));
    }

    private static VirtualCluster WithType(string type)
    {
        var cluster = new VirtualCluster(3);
        Set(cluster, First, TypedBucket.OfType(type), BucketProperties.Standard);
        Activate(cluster, First, type);
        return cluster;
    }

    private static void Activate(VirtualCluster cluster, NodeId at, string type) =>
        Set(cluster, at, TypedBucket.ActivationOf(type), BucketProperties.Standard);

    private static void Set(VirtualCluster cluster, NodeId at, string bucket, BucketProperties properties) =>
        Assert.IsType<Stored>(cluster.SetProperties(at, bucket, properties));

    private static BucketProperties Of(VirtualCluster cluster, string bucket) => cluster.Machine(First).View!.PropertiesOf(bucket);

    private static void AssertUnknown(VirtualCluster cluster, NodeId node)
    {
        foreach (var request in (ClientRequest[])
            [
                new GetRequest(Typed, GetOptions.None),
                new PutRequest(Typed, default, new Value { Body = "v"u8.ToArray() }, PutOptions.None),
                new DeleteRequest(Typed, default, PutOptions.None, GetOptions.None),
                new IncrementRequest(Typed, 1, PutOptions.None),
                new ListRequest(Typed.Bucket),
                new ListRequest(TypedBucket.OfType("kv")),
            ])
            Assert.Equal("Unknown bucket type: kv", Assert.IsType<BadRequest>(cluster.Execute(node, request)).Reason);
    }

    private static string[] List(VirtualCluster cluster, string? bucket)
    {
        var pages = cluster.Begin(First, new ListRequest(bucket));
        Assert.True(cluster.RunUntil(() => pages is [.., not Listing { Last: false }], TimeSpan.FromMinutes(5)));
        return [.. pages.SelectMany(static o => Assert.IsType<Listing>(o).Names).Select(static n => Encoding.UTF8.GetString(n.Span)).Order(StringComparer.Ordinal)];
    }
}
