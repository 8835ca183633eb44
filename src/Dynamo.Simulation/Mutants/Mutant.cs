using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>A bug planted between the machines and their world: it drops, reorders or alters what they say, write and read.</summary>
/// <remarks>Core holds no switch for any of it. One is made for each run, so a mutant may remember.</remarks>
internal abstract class Mutant
{
    /// <summary>Whether writes are reported durable before they are.</summary>
    public virtual bool ReportsEarly => false;

    /// <summary>Whether members that are replaced count as dead, though they answer.</summary>
    public virtual bool TakesForDead => false;

    /// <summary>What a node is started with.</summary>
    public virtual NodeSettings OnSettings(NodeSettings settings) => settings;

    /// <summary>What becomes of a message: itself by default; none when it is lost, more when others join it.</summary>
    public virtual IEnumerable<(NodeId From, NodeId To, Message Message)> OnSend(NodeId from, NodeId to, Message message) =>
        [(from, to, message)];

    /// <summary>What becomes of a message to a linked cluster: itself by default; null when it is lost.</summary>
    public virtual Message? OnCross(NodeId from, Message message) => message;

    /// <summary>What is really written of a write that will be reported as asked.</summary>
    public virtual IReadOnlyList<StoreChange> OnWrite(SimulatedDisk disk, IReadOnlyList<StoreChange> changes) => changes;

    /// <summary>What a read gives.</summary>
    public virtual StoreRead OnRead(SimulatedDisk disk, PartitionId partition, Key key, StoreRead read) => read;

    /// <summary>What a store's index says.</summary>
    public virtual IReadOnlyList<IndexRow> OnIndex(SimulatedDisk disk, IndexRange range, int limit, IReadOnlyList<IndexRow> rows) => rows;

    /// <summary>What a store says of its lease.</summary>
    public virtual GenerationLease? OnLease(SimulatedDisk disk, PartitionId partition, GenerationLease? lease) => lease;

    /// <summary>What a store says of how often it has failed.</summary>
    public virtual int OnFailures(int failures) => failures;

    /// <summary>What a client is told.</summary>
    public virtual Outcome OnReply(Outcome outcome) => outcome;

    /// <summary>What a node is asked.</summary>
    public virtual ClientRequest OnRequest(ClientRequest request) => request;

    /// <summary>Whether a request is carried out twice.</summary>
    public virtual bool Repeats(ClientRequest request) => false;

    /// <summary>The update of a data type that a request asks for; null for any other request.</summary>
    protected static DataUpdate? UpdateOf(ClientRequest request) =>
        request is PutRequest { Key.IsData: true } put ? DataUpdate.Read(put.Value, out _) : null;
}

/// <summary>A bug that can be planted in a run, to show that the checkers would find it.</summary>
public sealed class PlantedBug
{
    /// <summary>Every planted bug.</summary>
    public static readonly ImmutableArray<PlantedBug> All =
    [
        new("drop-hint", "partition", "a hint is acknowledged and not stored",
            static _ => new DropHint()),
        new("forget-hint-early", "partition", "a hint is removed when it is sent, not when it has arrived",
            static _ => new ForgetHintEarly()),
        new("ignore-hint-stamp", FaultProfile.Buffered, "removing a delivered hint also removes what it has grown since",
            static _ => new IgnoreHintStamp()),
        new("misdeliver-hint", "crash", "hints are delivered to the wrong node",
            static _ => new MisdeliverHint()),
        new("early-acknowledgement", "crash", "writes are reported durable before they are",
            static _ => new EarlyAcknowledgement()),
        new("applied-is-durable", FaultProfile.Buffered, "what a replica has in its buffer alone passes for durable",
            static _ => new AppliedIsDurable()),
        new("conceal-failures", FaultProfile.Buffered, "a buffer that could not be kept is not told of, so claims go on over what it held",
            static _ => new ConcealFailures()),
        new("show-unsynced", "crash", "reads do not say that what they show is not durable yet",
            static _ => new ShowUnsynced()),
        new("reuse-dots", "crash", "a store that was not closed in order goes on with its counters from the start, and the others vouch for it",
            static _ => new ReuseDots()),
        new("keep-generation", "wipe", "an empty store goes on in the generation it had before, and the others vouch for it",
            static _ => new KeepGeneration()),
        new("claim-too-much", "partition", "a row claims all dots of its store, those of its forgotten versions included",
            static _ => new ClaimTooMuch()),
        new("skip-read-repair", FaultProfile.ReadRepair, "stale replicas are not repaired after a get",
            static _ => new SkipReadRepair()),
        new("forget-tombstone", "partition", "a deleted key is removed from the store at once",
            static _ => new ForgetTombstone()),
        new("drop-sibling", "partition", "a merge on the wire keeps one sibling of several",
            static _ => new DropSibling()),
        new("replace-not-merge", "partition", "a replica overwrites what it holds with what it is sent",
            static _ => new ReplaceNotMerge()),
        new("narrow-context", "calm", "a get's context misses one of the versions shown",
            static _ => new NarrowContext()),
        new("mix-up-contexts", "calm", "a put returns the context of an earlier read",
            static _ => new MixUpContexts()),
        new("lose-write", "calm", "one write in fifty is reported durable and not written",
            static random => new LoseWrite(random)),
        new("acknowledge-unwritten", "lossy", "a replica acknowledges a put that never reached it",
            static random => new AcknowledgeUnwritten(random)),
        new("count-repairs", "lossy", "a replica that acknowledges the read repair of a delete has acknowledged the tombstone as well",
            static _ => new CountRepairs()),
        new("write-twice", "calm", "one put in twenty is carried out twice",
            static random => new WriteTwice(random)),
        new("serve-damaged", "disk", "a damaged row is served as it lies there",
            static _ => new ServeDamaged()),
        new("hand-over-puts", FaultProfile.Stall, "a node that is no owner hands a put to one, and to the next when that one is silent",
            static _ => new HandOverPuts()),
        new("replace-as-dead", FaultProfile.ReplaceLiving, "a member that is replaced counts as dead, though it answers",
            static _ => new ReplaceAsDead()),
        new("conceal-emptiness", FaultProfile.Presence, "a store that began empty answers as if it had been filled",
            static _ => new ConcealEmptiness()),
        new("count-twice", "calm", "one increment in ten is carried out twice",
            static random => new CountTwice(random)),
        new("hand-to-two", "calm", "an increment is handed over with every ticket that comes",
            static _ => new HandToTwo()),
        new("start-from-sum", "calm", "an increment begins with what all entries of its row come to",
            static _ => new StartFromSum()),
        new("lose-add", FaultProfile.Data, "one element or field in twenty is acknowledged and not written",
            static random => new LoseAdd(random)),
        new("forget-remove", FaultProfile.Data, "the row of a removed element or field is removed at once, without a tombstone",
            static _ => new ForgetRemove()),
        new("remove-unseen", FaultProfile.Data, "removing a map in a map takes along what its client had not seen",
            static _ => new RemoveUnseen()),
        new("count-field-twice", FaultProfile.Data, "one increment in ten of a counter in a map is carried out twice",
            static random => new CountFieldTwice(random)),
        new("skip-comparison", "lossy", "nodes never find out that they hold other properties of buckets",
            static _ => new SkipComparison()),
        new("believe-clocks", FaultProfile.Clock, "every member's clock passes for right",
            static _ => new BelieveClocks()),
        new("skip-exchange", FaultProfile.Rebuild, "no exchange ever finds a difference",
            static _ => new SkipExchange()),
        new("reap-over-objections", "slow", "tombstones are reaped whatever the others answer",
            static _ => new ReapOverObjections()),
        new("fence-in-word-only", "late", "fences are said to have moved and have not",
            static _ => new FenceInWordOnly()),
        new("restore-all", FaultProfile.Restore, "a backup is put back as it is, whatever was reaped since",
            static _ => new RestoreAll()),
        new("forget-membership", FaultProfile.Churn, "what a node knows of the membership is reported durable and not written",
            static _ => new ForgetMembership()),
        new("switch-in-word-only", FaultProfile.Churn, "every node passes for one that holds what it gains and reads by the latest ring",
            static _ => new SwitchInWordOnly()),
        new("lose-commit", FaultProfile.Churn, "one node keeps the latest commit it knows to itself",
            static _ => new LoseCommit()),
        new("write-under-one-ring", FaultProfile.Churn, "a put is not written to those who are owners by the coming ring alone",
            static _ => new WriteUnderOneRing()),
        new("drop-rows-early", FaultProfile.Churn, "a node drops the rows it is to lose as soon as it hears of the change",
            static _ => new DropRowsEarly()),
        new("reapply-change", FaultProfile.Churn, "the first change is committed once more, by whoever tells of it",
            static _ => new ReapplyChange()),
        new("let-go-early", FaultProfile.Expiry, "a value is let go of as soon as the own clock has come to its time",
            static _ => new LetGoEarly()),
        new("forget-expired", FaultProfile.Expiry, "the row of a value that has expired is removed at once, without a tombstone",
            static _ => new ForgetExpired()),
        new("expire-never", FaultProfile.Expiry, "replicas are not told when a value expires",
            static _ => new ExpireNever()),
        new("expire-by-arrival", FaultProfile.Expiry, "each replica counts a value's time from when it was told",
            static _ => new ExpireByArrival()),
        new("uncover-older", FaultProfile.Expiry, "a value that was let go of hides nothing any more",
            static _ => new UncoverOlder()),
        new("link-reap-over-objections", FaultProfile.Linked, "tombstones are reaped whatever the linked cluster answers",
            static _ => new LinkReapOverObjections()),
        new("link-fence-in-word-only", FaultProfile.Linked, "fences of the linked cluster are said to have moved and have not",
            static _ => new LinkFenceInWordOnly()),
        new("link-drop-sibling", FaultProfile.Linked, "one sibling of several crosses the link",
            static _ => new LinkDropSibling()),
        new("link-replace-not-merge", FaultProfile.Linked, "what crosses the link replaces what the other side has",
            static _ => new LinkReplaceNotMerge()),
        new("link-bury-tombstones", FaultProfile.Linked, "a delete crosses the link without its tombstone",
            static _ => new LinkBuryTombstones()),
        new("link-shorten-clocks", FaultProfile.Linked, "a value crosses the link without what it has replaced",
            static _ => new LinkShortenClocks()),
        new("keep-index-rows", FaultProfile.Indexes, "the index goes on saying what a replaced version had in its fields",
            static _ => new KeepIndexRows()),
        new("index-without-end", FaultProfile.Indexes, "the index does not know when a value expires",
            static _ => new IndexWithoutEnd()),
        new("go-on-behind-term", FaultProfile.Indexes, "a page goes on behind the last one's term, whatever other keys have it",
            static _ => new GoOnBehindTerm()),
        new("conceal-hints", FaultProfile.Indexes, "no node says whom it keeps hints for",
            static _ => new ConcealHints()),
        new("index-first-owner", FaultProfile.Indexes, "where owners differ about a key, what the first one knows decides",
            static _ => new IndexFirstOwner()),
    ];

    private PlantedBug(string name, string profile, string sentence, Func<Prng, Mutant> make) =>
        (Name, Profile, Sentence, Make) = (name, profile, sentence, make);

    /// <summary>The bug of a name; null when there is none.</summary>
    public static PlantedBug? Find(string name) => All.FirstOrDefault(bug => bug.Name == name);

    /// <summary>What the command line calls it.</summary>
    public string Name { get; }

    /// <summary>The profile whose troubles bring it to light.</summary>
    public string Profile { get; }

    /// <summary>What it does.</summary>
    public string Sentence { get; }

    /// <summary>Plants it in a run; chance is drawn from the numbers given.</summary>
    internal Func<Prng, Mutant> Make { get; }
}
