using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>A mutant: a bug that can be injected into a run to show that the checkers detect it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PlantedBug
{
    /// <summary>Every planted bug.</summary>
    public static readonly ImmutableArray<PlantedBug> All =
    [
        new("drop-hint", "partition", "a hint is acknowledged and not stored",
            static _ => new DropHint()),
        new("forget-hint-early", "partition", "a hint is removed when it is sent, not when it has arrived",
            static _ => new ForgetHintEarly()),
        new("ignore-hint-stamp", FaultProfile.Buffered, "removing a delivered hint also removes its later updates",
            static _ => new IgnoreHintStamp()),
        new("misdeliver-hint", "crash", "hints are delivered to the wrong node",
            static _ => new MisdeliverHint()),
        new("early-acknowledgement", "crash", "writes are reported durable before they are",
            static _ => new EarlyAcknowledgement()),
        new("applied-is-durable", FaultProfile.Buffered, "a write that is only buffered is reported as durable",
            static _ => new AppliedIsDurable()),
        new("conceal-failures", FaultProfile.Buffered, "a failed buffer flush is not reported, so claims still cover the lost writes",
            static _ => new ConcealFailures()),
        new("show-unsynced", "crash", "reads do not report that their result is not yet durable",
            static _ => new ShowUnsynced()),
        new("reuse-dots", "crash", "a store restarts its dot counters after an unclean shutdown, and its peers confirm them",
            static _ => new ReuseDots()),
        new("keep-generation", "wipe", "an empty store reuses its previous generation, and its peers confirm it",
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
        new("count-repairs", "lossy", "an acknowledgment of a delete's read repair is counted for the tombstone too",
            static _ => new CountRepairs()),
        new("write-twice", "calm", "one put in twenty is carried out twice",
            static random => new WriteTwice(random)),
        new("serve-damaged", "disk", "a corrupt row is served as if it were valid",
            static _ => new ServeCorruptRows()),
        new("hand-over-puts", FaultProfile.Stall, "a non-owner forwards a put to an owner, and to the next if that one does not respond",
            static _ => new ForwardPutsToOwners()),
        new("replace-as-dead", FaultProfile.ReplaceLiving, "a member being replaced is treated as dead although it responds",
            static _ => new ReplaceAsDead()),
        new("conceal-emptiness", FaultProfile.Presence, "a store that started empty responds as if it had been filled",
            static _ => new ConcealEmptiness()),
        new("count-twice", "calm", "one increment in ten is carried out twice",
            static random => new CountTwice(random)),
        new("hand-to-two", "calm", "an increment is forwarded once for every ticket received",
            static _ => new ForwardIncrementTwice()),
        new("start-from-sum", "calm", "an increment starts from the sum of all entries in its row",
            static _ => new StartFromSum()),
        new("lose-add", FaultProfile.Data, "one element or field in twenty is acknowledged and not written",
            static random => new LoseAdd(random)),
        new("forget-remove", FaultProfile.Data, "the row of a removed element or field is removed at once, without a tombstone",
            static _ => new ForgetRemove()),
        new("remove-unseen", FaultProfile.Data, "removing a nested map also removes fields that its client had not seen",
            static _ => new RemoveUnseen()),
        new("count-field-twice", FaultProfile.Data, "one increment in ten of a counter in a map is carried out twice",
            static random => new CountFieldTwice(random)),
        new("skip-comparison", "lossy", "nodes never detect that their bucket properties differ",
            static _ => new SkipPropertyComparison()),
        new("believe-clocks", FaultProfile.Clock, "every member's clock is assumed to be correct",
            static _ => new TrustAllClocks()),
        new("skip-exchange", FaultProfile.Rebuild, "anti-entropy never finds a difference",
            static _ => new SkipAntiEntropy()),
        new("reap-over-objections", "slow", "tombstones are reaped despite other nodes' objections",
            static _ => new ReapOverObjections()),
        new("fence-in-word-only", "late", "fences are reported as advanced but are not",
            static _ => new FakeFence()),
        new("restore-all", FaultProfile.Restore, "a backup is restored unchanged, ignoring what was reaped since",
            static _ => new RestoreUnfiltered()),
        new("forget-membership", FaultProfile.Churn, "the membership state is reported durable but not written",
            static _ => new ForgetMembership()),
        new("switch-in-word-only", FaultProfile.Churn, "every node appears to have finished its transfers and switched to the latest ring",
            static _ => new FakeRingSwitch()),
        new("lose-commit", FaultProfile.Churn, "one node never gossips its latest membership commit",
            static _ => new LoseCommit()),
        new("write-under-one-ring", FaultProfile.Churn, "a put is not written to nodes that own the key only in the pending ring",
            static _ => new WriteUnderOneRing()),
        new("drop-rows-early", FaultProfile.Churn, "a node drops the rows that it will lose as soon as it learns of the change",
            static _ => new DropRowsEarly()),
        new("reapply-change", FaultProfile.Churn, "the first membership change is committed again by a node that gossips it",
            static _ => new ReapplyChange()),
        new("let-go-early", FaultProfile.Expiry, "a value is discarded as soon as it expires by the local clock",
            static _ => new DiscardExpiredEarly()),
        new("forget-expired", FaultProfile.Expiry, "the row of a value that has expired is removed at once, without a tombstone",
            static _ => new ForgetExpired()),
        new("expire-never", FaultProfile.Expiry, "replicas are not told when a value expires",
            static _ => new ExpireNever()),
        new("expire-by-arrival", FaultProfile.Expiry, "each replica measures a value's TTL from when it arrived",
            static _ => new ExpireByArrival()),
        new("uncover-older", FaultProfile.Expiry, "a discarded expired value no longer hides older versions",
            static _ => new UncoverOlder()),
        new("link-reap-over-objections", FaultProfile.Linked, "tombstones are reaped despite the linked cluster's objections",
            static _ => new LinkReapOverObjections()),
        new("link-fence-in-word-only", FaultProfile.Linked, "the linked cluster's fences are reported as advanced but are not",
            static _ => new LinkFakeFence()),
        new("link-drop-sibling", FaultProfile.Linked, "one sibling of several crosses the link",
            static _ => new LinkDropSibling()),
        new("link-replace-not-merge", FaultProfile.Linked, "what crosses the link replaces what the other side has",
            static _ => new LinkReplaceNotMerge()),
        new("link-bury-tombstones", FaultProfile.Linked, "a delete crosses the link without its tombstone",
            static _ => new LinkDropTombstones()),
        new("link-shorten-clocks", FaultProfile.Linked, "a value crosses the link without its causal history",
            static _ => new LinkShortenClocks()),
        new("conceal-log-gaps", FaultProfile.Watch, "a node does not report that a cursor's place in its change log is gone",
            static _ => new ConcealLogGaps()),
        new("skip-log-backlog", FaultProfile.Watch, "a watcher that has fallen behind resumes at the end of a change log",
            static _ => new SkipLogBacklog()),
        new("drop-later-reports", FaultProfile.Watch, "only the first owner's report of a change reaches the watcher",
            static _ => new DropLaterReports()),
        new("keep-index-rows", FaultProfile.Indexes, "the index keeps the terms of replaced versions",
            static _ => new KeepIndexRows()),
        new("index-without-end", FaultProfile.Indexes, "the index does not know when a value expires",
            static _ => new IndexIgnoresExpiry()),
        new("go-on-behind-term", FaultProfile.Indexes, "the next page skips the remaining keys of the last term",
            static _ => new SkipRestOfTerm()),
        new("conceal-hints", FaultProfile.Indexes, "nodes do not report which owners they hold hints for",
            static _ => new ConcealHints()),
        new("index-first-owner", FaultProfile.Indexes, "when owners disagree about a key, the first response wins",
            static _ => new IndexFirstOwner()),
    ];

    private PlantedBug(string name, string profile, string description, Func<Prng, Mutant> make) =>
        (Name, Profile, Sentence, Make) = (name, profile, description, make);

    /// <summary>Returns the mutant with this name, or null if there is none.</summary>
    public static PlantedBug? Find(string name) => All.FirstOrDefault(bug => bug.Name == name);

    /// <summary>The name used on the command line.</summary>
    public string Name { get; }

    /// <summary>The profile whose faults expose it.</summary>
    public string Profile { get; }

    /// <summary>A one-line description of the bug.</summary>
    public string Sentence { get; }

    /// <summary>Creates the mutant for one run, given its random number generator.</summary>
    internal Func<Prng, Mutant> Make { get; }
}
