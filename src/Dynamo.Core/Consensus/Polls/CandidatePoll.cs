using System.Collections.Immutable;
using System.Runtime.InteropServices;

namespace Dynamo.Core.Consensus;

/// <summary>Collects a page of an index query's candidates, with the values on which the voters agree.</summary>
/// <remarks>
/// The candidates are the union of the voters' index rows. A value that is never chosen can hide the chosen one's term
/// on a voter, so the poll waits for every responsive voter rather than for a majority.
/// </remarks>
internal sealed class CandidatePoll(ConsensusNode node, ConsistentType type, FindCandidates find)
    : GroupPoll<TermsReply>(node, type, PartitionsOf(find.Request, node.View), find.Deadline)
{
    private const int MaxSingleReads = 64;

    private IndexRange _range = find.Request.Range;
    private bool _hasRepeated;

    protected override bool IsExhaustive => true;

    protected override ResponseTime ResponseTime => Node.Pages.ResponseTime;

    /// <summary>Returns whether a poll can serve a query.</summary>
    public static bool Supports(FindRequest request) =>
        request is { ReturnsCandidates: true, Pattern: "", Range.Field: IndexedValue.Field or LogId.Field };

    /// <summary>Returns the response that makes the coordinator run the query itself.</summary>
    public static ForwardReply Failure(RequestId id) => new(id, new NotReady("Too few voters have responded."));

    protected override Message CreateRequest(RequestId id, ImmutableArray<NodeId> avoided)
    {
        var get = new TermsGet(id, Partitions, _range, find.Request.Limit, avoided);
        return find.Request.Collection is { } collection && Node.View.WireLevel >= CollectionSums.Level
            ? new CollectionTermsGet(get, collection)
            : get;
    }

    protected override TermsReply? ReplyIn(Message response) =>
        response is CollectionTermsReply(var terms, var sum) ? terms with { Sum = sum } : response as TermsReply;

    protected override ImmutableArray<NodeId> VotersIn(TermsReply reply) => reply.Voters;

    protected override void End(bool isCovered)
    {
        if (!isCovered)
        {
            Node.Send(Node.Self, Failure(find.Id));
            return;
        }

        // Beyond the end of the shortest response, the rows of that node are unknown.
        IndexPlace? through = null;
        foreach (var reply in Replies)
            if (reply.Through is { } last && (through is not { } end || _range.Compare(last, end) < 0)) through = last;

        var page = Merge(through);
        if (page is { Places.IsEmpty: true, Last: false })
        {
            _range = _range with { After = through };
            Start();
            return;
        }

        // Another voter takes over the part of a suspect one, which costs less than reading each candidate singly.
        if (IsAnyAwaited && !_hasRepeated && _range.Field != LogId.Field
            && Enumerable.Range(0, page.Places.Length).Count(i => page.PayloadAt(i) is null) > MaxSingleReads)
        {
            _hasRepeated = true;
            Start();
            return;
        }

        // A poll that has continued has read several states of the rows.
        if (ReferenceEquals(_range, find.Request.Range)) page = page with { CollectionSum = AgreedSum() };
        Node.Send(Node.Self, new ForwardReply(find.Id, page));
    }

    // The rule is that of ChosenValue, for rows of any epoch.
    private UInt128? AgreedSum()
    {
        if (find.Request.Collection is null) return null;

        var votes = Replies.Where(static reply => reply is { Sum: not null, States: [{ IsActive: true }] })
            .GroupBy(static reply => (reply.Sum, reply.States[0].Epoch), static reply => reply.States[0]);
        foreach (var voters in votes)
        {
            var state = voters.First();
            var needed = voters.Any(static voter => voter.TrustsMajority()) ? state.Majority : state.Voters;
            if (voters.Count() >= needed) return voters.Key.Sum;
        }

        return null;
    }

    private static PartitionSpan PartitionsOf(FindRequest request, ClusterView view) =>
        request.Partition is { } only ? new(only.Index, 1) : new(0, view.Ring.PartitionCount);

    private Matches Merge(IndexPlace? through)
    {
        var lists = Replies.Select(static reply => reply.Rows).ToArray();
        var capacity = Math.Min(find.Request.Limit, lists.Max(static rows => (int?)rows.Length) ?? 0);
        var places = ImmutableArray.CreateBuilder<IndexPlace>(capacity);
        var payloads = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>?>(capacity);
        var cursors = new int[lists.Length];
        Span<int> leading = new int[lists.Length];
        var copies = new List<Vote>(lists.Length);
        int count;
        while ((count = FindLeading(lists, cursors, leading)) > 0 && places.Count < find.Request.Limit)
        {
            var place = lists[leading[0]].ItemRef(cursors[leading[0]]).Place;
            if (through is { } end && _range.Compare(place, end) > 0) break;
            copies.Clear();
            foreach (var i in leading[..count])
            {
                ref readonly var row = ref lists[i].ItemRef(cursors[i]++);
                if (row.Accepted.IsNone || !Partitions.Contains(row.Partition)) continue;
                copies.Add(new(row.Accepted, row.Record, Replies[i].States[row.Partition.Index - Partitions.First]));
            }

            places.Add(place);
            payloads.Add(ChosenValue(CollectionsMarshal.AsSpan(copies)));
        }

        return new Matches(places.DrainToImmutable(), Last: through is null && count == 0)
        {
            Payloads = payloads.DrainToImmutable(),
        };
    }

    // Finds the lists whose next row has the first place, and returns their number.
    private int FindLeading(ImmutableArray<TermRow>[] lists, int[] cursors, Span<int> leading)
    {
        var count = 0;
        for (var i = 0; i < lists.Length; i++)
        {
            if (cursors[i] == lists[i].Length) continue;
            var order = count == 0 ? 0 : _range.Compare(
                lists[i].ItemRef(cursors[i]).Place, lists[leading[0]].ItemRef(cursors[leading[0]]).Place);
            if (order < 0) count = 0;
            if (order <= 0) leading[count++] = i;
        }

        return count;
    }

    // Returns the payload that a QuorumRead would return without a round, unless the key is locked.
    private ReadOnlyMemory<byte>? ChosenValue(ReadOnlySpan<Vote> copies)
    {
        foreach (var (accepted, record, state) in copies)
        {
            if (record.Kind != RecordKind.Value) continue;
            var (agreeing, isSettled) = (0, false);
            foreach (ref readonly var copy in copies)
            {
                if (copy.Accepted != accepted || copy.State.Epoch != state.Epoch || !copy.State.IsActive) continue;
                agreeing++;
                isSettled |= copy.State.IsSettled;
            }

            var needed = accepted.Epoch == state.Epoch || isSettled ? state.Majority : state.Voters;
            if (state.IsActive && agreeing >= needed
                && ConsistentRow.IsReadable(accepted, record.ExpiresAt, Node.Now, Node.View)) return record.Payload();
        }

        return null;
    }

    // A voter's row of a candidate.
    private readonly record struct Vote(Ballot Accepted, PackedRecord Record, VoterState State);
}
