using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>The encoding of the messages for healing, and of the metadata entry with its registers.</summary>
internal static class HealingCodec
{
    private const int MaxNodes = ushort.MaxValue;

    public static void Write(WireWriter to, HealingGossip gossip)
    {
        to.Number(gossip.Id.Value);
        Write(to, gossip.Out.Stamp);
        to.Count(gossip.Out.Members.Length);
        foreach (var (node, isReturning) in gossip.Out.Members)
        {
            to.Text(node.Name);
            to.Bool(isReturning);
        }

        to.Count(gossip.Out.FullDisks.Length);
        foreach (var node in gossip.Out.FullDisks) to.Text(node.Name);
        Write(to, gossip.Pause.Stamp);
        to.Signed(gossip.Pause.Until.Microseconds);
    }

    public static void Write(WireWriter to, HealingReport report)
    {
        Write(to, report.Registers);
        to.Bool(report.IsStored);
        to.Signed(report.Room);
        to.Signed(report.PartitionBytes);
        to.Count(report.Members.Length);
        foreach (var member in report.Members)
        {
            to.Text(member.Node.Name);
            to.Bool(member.IsFit);
            to.Signed(member.Duration.Ticks);
            to.Count(member.Votes.Substituted);
            to.Bool(member.Votes.AreBack);
        }

        to.Signed(report.LargestBytes);
    }

    public static void Write(WireWriter to, FitnessNotice notice)
    {
        to.Bool(notice.IsFit);
        to.Signed(notice.FitFor.Ticks);
        to.Bool(notice.WantsReply);
    }

    public static void Write(WireWriter to, FallbackSizes sizes)
    {
        to.Count(sizes.Members.Length);
        foreach (var (node, bytes) in sizes.Members)
        {
            to.Text(node.Name);
            to.Signed(bytes);
        }
    }

    public static FallbackSizes ReadSizes(ref WireReader from)
    {
        var members = ImmutableArray.CreateBuilder<FallbackSize>();
        for (var left = from.Count(MaxNodes); left > 0 && !from.Failed; left--)
            members.Add(new FallbackSize(from.Node(), from.Signed()));
        return new FallbackSizes(members.DrainToImmutable());
    }

    public static FitnessNotice ReadNotice(ref WireReader from) =>
        new(from.Bool(), new TimeSpan(from.Signed()), from.Bool());

    public static HealingGossip ReadGossip(ref WireReader from)
    {
        var (id, stamp) = (new RequestId(from.Number()), ReadStamp(ref from));
        var members = ImmutableArray.CreateBuilder<OutMember>();
        for (var left = from.Count(MaxNodes); left > 0 && !from.Failed; left--)
            members.Add(new OutMember(from.Node(), from.Bool()));
        var full = ImmutableArray.CreateBuilder<NodeId>();
        for (var left = from.Count(MaxNodes); left > 0 && !from.Failed; left--) full.Add(from.Node());
        var pause = new HealingPause(ReadStamp(ref from), new Instant(from.Signed()));
        return new HealingGossip(id, new OutSet(stamp, members.DrainToImmutable(), full.DrainToImmutable()), pause);
    }

    public static HealingReport ReadReport(ref WireReader from)
    {
        var report = new HealingReport(ReadGossip(ref from), from.Bool(), from.Signed(), from.Signed(), []);
        var members = ImmutableArray.CreateBuilder<MemberEvidence>();
        for (var left = from.Count(MaxNodes); left > 0 && !from.Failed; left--)
        {
            members.Add(new MemberEvidence(
                from.Node(), from.Bool(), new TimeSpan(from.Signed()),
                new VoteTally(from.Count(int.MaxValue), from.Bool())));
        }

        return report with { Members = members.DrainToImmutable(), LargestBytes = from.Signed() };
    }

    private static void Write(WireWriter to, RegisterStamp stamp)
    {
        to.Signed(stamp.Time);
        to.Fixed64(stamp.Writer);
    }

    private static RegisterStamp ReadStamp(ref WireReader from) => new(from.Signed(), from.Fixed64());
}
