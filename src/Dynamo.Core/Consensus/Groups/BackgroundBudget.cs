namespace Dynamo.Core;

/// <summary>The share of a voter's time that copying, serving, comparing and removing pages of rows may take.</summary>
/// <remarks>
/// Votes wait behind that work in the mailbox and in the store. While the node has clients, pages therefore run one at
/// a time, and each is followed by a pause in proportion to the time that it took. An idle node does not pause.
/// No task holds a turn while it waits for another node, so the budgets of two nodes cannot deadlock.
/// Source: DeCandia et al., Dynamo (SOSP 2007), section 6.5.
/// </remarks>
internal sealed class BackgroundBudget : ConsensusTask
{
    private static readonly TimeSpan MinCost = TimeSpan.FromMicroseconds(250);

    private readonly List<ConsensusTask> _waiting = [], _waitingComparisons = [];
    private readonly BackgroundPace _pace;
    private ConsensusTask? _running;
    private Instant _pausedUntil;
    private double _reportedShare;

    public BackgroundBudget(ConsensusNode node)
        : base(node) => _pace = new BackgroundPace(node.Settings);

    private bool HasWork => _waiting.Count + _waitingComparisons.Count > 0;

    /// <summary>Records the time that a vote took, for this node's clients or for those of its peers.</summary>
    public void OnVote(TimeSpan delay)
    {
        _pace.OnLag(delay, Node.Store.Backlog, Node.Now);
        if (_pace.Share != _reportedShare) Review();
    }

    /// <summary>Returns whether a task may work on a page now. If not, its timer fires once it may.</summary>
    public bool TryEnter(ConsensusTask task)
    {
        if (task == _running) return true;

        // Comparisons come last, because requests are more costly while a copy is unfinished.
        var queue = task is VoterComparison ? _waitingComparisons : _waiting;
        if (queue.Contains(task)) return false;
        if (Node.BackgroundShare() >= 1) return true;
        queue.Add(task);
        Review();
        return false;
    }

    /// <summary>Ends a task's wait, if it has one.</summary>
    public void Cancel(ConsensusTask task)
    {
        if (!_waiting.Remove(task)) _waitingComparisons.Remove(task);
    }

    /// <summary>Extends the pause for work that began at the given monotonic time.</summary>
    public void Charge(TimeSpan startedAt)
    {
        var cost = TimeSpan.FromTicks(Math.Max((Node.MonotonicTime() - startedAt).Ticks, MinCost.Ticks));
        var share = Node.BackgroundShare();
        if (share >= 1) return;

        // The limit keeps a process pause or a slow disk from stopping the work for long.
        var from = _pausedUntil > Node.Now ? _pausedUntil : Node.Now;
        _pausedUntil = Instant.Min(from + (cost / share), Node.Now + (Node.Settings.ReplicaTimeout / 2));
    }

    /// <summary>Writes a page, and charges the time until it is durable.</summary>
    public void Write(IReadOnlyList<StoreChange> changes, Action onDurable)
    {
        var startedAt = Node.MonotonicTime();
        Node.Write(changes, () =>
        {
            Charge(startedAt);
            onDurable();
        });
    }

    /// <summary>Reports a change of the share to the node's other background work, and sets the timer.</summary>
    public void Review()
    {
        if (_pace.Share != _reportedShare) Node.Send(Node.Self, new VoterLoad(_reportedShare = _pace.Share));
        var nextTurn = _pausedUntil > Node.Now ? _pausedUntil : Node.Now;
        WakeAt(Instant.Min(_pace.Deadline, HasWork ? nextTurn : Instant.Never));
    }

    public override void OnTimer()
    {
        _pace.OnTime(Node.Now);
        try
        {
            if (HasWork && Node.Now >= _pausedUntil) Run((_waiting.Count > 0 ? _waiting : _waitingComparisons)[0]);
        }
        finally
        {
            _running = null;
            Review();
        }
    }

    private void Run(ConsensusTask task)
    {
        var startedAt = Node.MonotonicTime();
        Cancel(task);
        _running = task;
        task.RunTimer();
        Charge(startedAt);
    }
}
