namespace Dynamo.Core;

/// <summary>An activity of the <see cref="ConsensusMachine"/>, with one timer and one request in flight.</summary>
internal abstract class ConsensusTask(ConsensusNode node)
{
    private RequestId _request;

    /// <summary>The time at which <see cref="OnTimer"/> is due.</summary>
    public Instant DueAt { get; set; } = Instant.Never;

    /// <summary>The time of the task's earliest entry in the scheduler's queue.</summary>
    public Instant QueuedAt { get; set; } = Instant.Never;

    protected ConsensusNode Node => node;

    public abstract void OnTimer();

    /// <summary>Handles a response to the latest request, which may be a duplicate.</summary>
    public virtual void OnResponse(NodeId from, Message response)
    {
    }

    /// <summary>Cancels the timer and the request. The task may be started again.</summary>
    public virtual void Stop()
    {
        DueAt = Instant.Never;
        ForgetRequest();
    }

    /// <summary>Sets the timer, replacing its previous time.</summary>
    public void WakeAt(Instant at) => node.Scheduler.SetTimer(this, at);

    public void WakeAfter(TimeSpan delay) => WakeAt(node.Now + delay);

    /// <summary>Sets the timer unless it is already due earlier.</summary>
    public void WakeBy(Instant at) => WakeAt(Instant.Min(at, DueAt));

    /// <summary>Returns the id for a new request. Responses to earlier ones are ignored from now on.</summary>
    protected RequestId NewRequest()
    {
        ForgetRequest();
        return _request = node.Scheduler.Register(this);
    }

    protected void ForgetRequest()
    {
        if (_request != RequestId.None) node.Scheduler.Unregister(_request);
        _request = RequestId.None;
    }
}

/// <summary>Delivers timers and responses to tasks.</summary>
/// <param name="entropy">A random number that keeps request ids distinct across restarts.</param>
internal sealed class ConsensusScheduler(ulong entropy)
{
    // Further tasks that are due wait for the next step, so that messages are not held up.
    private const int MaxTimersPerStep = 64;

    private readonly Dictionary<RequestId, ConsensusTask> _requests = [];
    private readonly PriorityQueue<ConsensusTask, (Instant At, long Order)> _timers = new();
    private ulong _lastId = entropy >> 8;
    private long _order;

    public Instant Deadline => _timers.TryPeek(out _, out var first) ? first.At : Instant.Never;

    public RequestId Register(ConsensusTask task)
    {
        var id = new RequestId(++_lastId);
        _requests.Add(id, task);
        return id;
    }

    public void Unregister(RequestId id) => _requests.Remove(id);

    public ConsensusTask? Find(RequestId id) => _requests.GetValueOrDefault(id);

    // A timer that is postponed keeps its entry, and is queued again when that entry comes up.
    public void SetTimer(ConsensusTask task, Instant at)
    {
        task.DueAt = at;
        if (at >= task.QueuedAt) return;
        task.QueuedAt = at;
        _timers.Enqueue(task, (at, ++_order));
    }

    /// <summary>Runs the tasks that are due, each at most once, because it cannot read its writes of this step.</summary>
    public void RunDue(Instant now)
    {
        var due = new List<ConsensusTask>();
        for (DropOutdated(); due.Count < MaxTimersPerStep && Deadline <= now; DropOutdated())
        {
            var task = _timers.Dequeue();
            task.QueuedAt = Instant.Never;
            if (!due.Contains(task)) due.Add(task);
        }

        foreach (var task in due)
        {
            // An earlier task may have stopped or postponed this one.
            if (task.DueAt > now) continue;
            task.DueAt = Instant.Never;
            task.OnTimer();
        }
    }

    /// <summary>Removes leading entries of timers that were cancelled or moved, to avoid needless wake-ups.</summary>
    public void DropOutdated()
    {
        while (_timers.TryPeek(out var task, out var entry) && entry.At != task.DueAt)
        {
            _timers.Dequeue();
            if (entry.At != task.QueuedAt) continue;
            task.QueuedAt = Instant.Never;
            SetTimer(task, task.DueAt);
        }
    }
}

/// <summary>A limit on the tasks that do some kind of work at once. The others are woken in order of arrival.</summary>
internal sealed class ConcurrencyLimit(ConsensusNode node, int limit)
{
    private readonly List<ConsensusTask> _running = [];
    private readonly LinkedList<ConsensusTask> _waiting = [];
    private readonly Dictionary<ConsensusTask, LinkedListNode<ConsensusTask>> _places = [];

    /// <summary>Returns whether the task may proceed. If not, its timer fires once it may.</summary>
    public bool TryEnter(ConsensusTask task)
    {
        if (_running.Contains(task)) return true;
        if (_running.Count < limit)
        {
            _running.Add(task);
            return true;
        }

        if (!_places.ContainsKey(task)) _places.Add(task, _waiting.AddLast(task));
        return false;
    }

    /// <summary>Ends a task's work or its wait, if it has either.</summary>
    public void Exit(ConsensusTask task)
    {
        if (_places.Remove(task, out var place)) _waiting.Remove(place);
        if (!_running.Remove(task) || _waiting.First is not { Value: var next }) return;
        _waiting.RemoveFirst();
        _places.Remove(next);
        _running.Add(next);
        next.WakeAt(node.Now);
    }
}
