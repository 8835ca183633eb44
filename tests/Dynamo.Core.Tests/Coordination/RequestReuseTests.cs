using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Dynamo.Testing;

namespace Dynamo.Core.Tests.Coordination;

/// <summary>Coordinators and voters reuse the objects of finished requests on consistent keys.</summary>
public sealed class RequestReuseTests
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Instant Now = new(1_000_000);
    private static readonly RequestOrigin Origin = new(new RequestId(7), default, Now, IsTraced: false);
    private static readonly GetRequest Get = new(ConsistentCluster.Key, GetOptions.None);
    private readonly ConsistentCluster _cluster = new();

    [Fact]
    public void A_recycled_request_keeps_no_state()
    {
        var node = CreateNode();
        var (fresh, used) = (InFlightConsistent.For(node, Origin, Get), InFlightConsistent.For(node, Origin, Get));
        Scramble(used, except: ["<node>P", "_calls", "_onResponse"]);

        used.Recycle();

        Assert.Same(used, InFlightConsistent.For(node, Origin, Get));
        AssertSameState(fresh, used);
    }

    [Fact]
    public void A_spare_request_does_not_retain_one_that_timed_out_while_it_was_held()
    {
        var request = InFlightConsistent.For(CreateNode(), Origin, Get);
        request.Hold(Get);

        request.Recycle();

        Assert.All(FieldsOf(request.GetType()), field => Assert.NotSame(Get, field.GetValue(request)));
    }

    [Fact]
    public void A_recycled_call_keeps_no_state()
    {
        var (node, effects) = (CreateNode(), new Effects());
        var request = InFlightConsistent.For(node, Origin, Get);
        request.SetDeadline(Now, null);
        var (fresh, used) = (new VoterCall(), new VoterCall());
        request.OnTime(Now, effects);
        Start(used);
        Scramble(used, except: ["_request", "_then", "_candidates", "_included", "_deadline"]);
        request.OnTime(request.RequestDeadline, effects);
        used.OnTime();
        Assert.Same(used, node.SpareCalls.Pop());

        request.OnTime(Now, effects);
        Start(fresh);
        Start(used);

        AssertSameState(fresh, used);

        void Start(VoterCall call) =>
            call.Start(request, 0, Get.Key, ConsistentOperation.Read, request.RequestDeadline, _ => { }, default);
    }

    [Fact]
    public void A_finished_quorum_read_keeps_only_what_every_start_replaces()
    {
        var node = VoterState<ConsensusNode>();

        AssertFinishResets(
            () => new QuorumRead(node),
            replaced: ["_group", "_key", "_configuration", "_ownIndex", "_startedAt", "_isEpochSettled", "_votes"]);
    }

    [Fact]
    public void A_finished_proposer_keeps_only_what_every_round_replaces()
    {
        var (node, group) = (VoterState<ConsensusNode>(), VoterState<GroupTable>().Find(Get.Key)!);

        AssertFinishResets(
            () => new KeyProposer(node, group, Get.Key),
            replaced: ["_sentAt", "_phaseDeadline", "_votes", "_ballot", "_hasOwnVote", "_lacksValue"],
            kept: ["<group>P", "<key>P", "_queue"]);
    }

    [Fact]
    public void A_late_response_does_not_reach_the_next_request()
    {
        var (at, other) = (_cluster.Owners[0], ConsistentCluster.KeyOf("bob"));
        _cluster.Put(at, "first");
        _cluster.Put(at, "second", other);
        var responses = new List<ConsistentReply>();
        _cluster.Cluster.WireAndLoopback = (_, _, message) =>
        {
            if (message is ConsistentReply reply) responses.Add(reply);
            return true;
        };
        Assert.Equal("first", _cluster.Read(at));

        var outcomes = _cluster.Cluster.Begin(at, new GetRequest(other, GetOptions.None));
        Assert.Empty(outcomes);
        _cluster.Cluster.DeliverNow(at, at, responses[0]);
        _cluster.Run(1);

        Assert.Equal(["second"], VirtualCluster.Texts(Assert.Single(outcomes)));
    }

    [Fact]
    public void A_get_may_omit_its_context()
    {
        var at = _cluster.Owners[0];
        var get = Get with { OmitsContext = true };
        Assert.True(Assert.IsType<NotFound>(_cluster.Cluster.Execute(at, get)).Context.IsEmpty);
        _cluster.Put(at, "value");

        Assert.True(Assert.IsType<Found>(_cluster.Cluster.Execute(at, get)).Context.IsEmpty);
        Assert.False(Assert.IsType<Found>(_cluster.Cluster.Execute(at, Get)).Context.IsEmpty);
    }

    private CoordinatingNode CreateNode() => new(_cluster.Owners[0], NodeSettings.Standard, _cluster.Cluster.Contexts)
    {
        Tickets = new TicketIssuer(1),
        Transactions = new TransactionSessions(NodeSettings.Standard, 1),
        View = _cluster.Cluster.Machine(_cluster.Owners[0]).View,
    };

    private T VoterState<T>()
    {
        _cluster.Put(_cluster.Owners[0], "value");
        var mailbox = typeof(DynamoNode).GetField("_consensus", Declared)!
            .GetValue(_cluster.Cluster.Machine(_cluster.Owners[0]))!;
        return PartOf<T>(PartOf<ConsensusHold>(mailbox).Machine!);

        static TPart PartOf<TPart>(object whole) =>
            FieldsOf(whole.GetType()).Select(field => field.GetValue(whole)).OfType<TPart>().Single();
    }

    // A new field must either be reset, or be listed as one that is assigned before it is read.
    private static void AssertFinishResets<T>(Func<T> create, string[] replaced, string[]? kept = null)
        where T : ConsensusTask
    {
        var (fresh, used) = (create(), create());
        Scramble(used, except: [.. replaced, .. kept ?? [], "<Node>k__BackingField", "_hasPrefetched"]);

        typeof(T).GetMethod("Finish", Declared)!.Invoke(used, null);
        typeof(ConsensusTask).GetMethod("Renew", Declared)!.Invoke(used, null);

        AssertSameState(fresh, used);
    }

    private static IEnumerable<FieldInfo> FieldsOf(Type? type) =>
        type is null ? [] : type.GetFields(Declared).Concat(FieldsOf(type.BaseType));

    // Covers every field, so that one that is added later and not reset fails the test.
    private static void Scramble(object target, string[] except)
    {
        foreach (var field in FieldsOf(target.GetType()).Where(field => !except.Contains(field.Name)))
            field.SetValue(target, UnusualValueOf(Nullable.GetUnderlyingType(field.FieldType) ?? field.FieldType));
    }

    private static object UnusualValueOf(Type type)
    {
        if (type == typeof(string)) return "stale";
        if (type == typeof(Action)) return static () => { };
        if (type == typeof(Outcome)) return NotFound.Nothing;
        if (type == typeof(ClientRequest)) return Get;
        if (type == typeof(Key)) return ConsistentCluster.KeyOf("stale");
        if (type == typeof(ConsistentOperation)) return ConsistentOperation.ReadVersion with { Yields = true };
        if (type == typeof(FetchPlan)) return new FetchPlan(ReadLane.Row, static _ => { });
        if (type.IsEnum) return Enum.ToObject(type, 2);
        if (type.IsPrimitive) return Convert.ChangeType(99, type, null);
        var value = RuntimeHelpers.GetUninitializedObject(type);
        if (type.IsValueType) Scramble(value, except: []);
        return value;
    }

    private static void AssertSameState(object expected, object actual) =>
        Assert.All(FieldsOf(expected.GetType()), field =>
        {
            var (first, second) = (field.GetValue(expected), field.GetValue(actual));
            var isSame = first switch
            {
                Delegate action => action.Method == (second as Delegate)?.Method,
                IList list => list.Cast<object>().SequenceEqual(((IList)second!).Cast<object>()),
                _ => Equals(first, second),
            };
            Assert.True(isSame, $"{field.Name} was not reset.");
        });
}
