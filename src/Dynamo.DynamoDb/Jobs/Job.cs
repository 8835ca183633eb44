namespace Dynamo.DynamoDb;

/// <summary>A kind of background work, which a node's <see cref="JobRunner"/> schedules, retries and reports.</summary>
/// <param name="activity">The start of its log messages, which a step's subject follows.</param>
/// <param name="slots">The most steps that run at once. Jobs share none, so a long one delays no other.</param>
internal abstract class Job(string activity, int slots)
{
    public string Activity => activity;

    public TaskSlots Slots { get; } = new(slots);

    /// <summary>The pause after a failure if steps repeat between polls, or null if only polls start them.</summary>
    public virtual TimeSpan? RetryAfter => null;

    /// <summary>The time from which a failure that an unavailable node can cause is logged.</summary>
    public virtual TimeSpan WarnAfter => TimeSpan.FromMinutes(1);

    /// <summary>Returns the steps that are due, or null to skip this poll. Calls do not overlap.</summary>
    public abstract ValueTask<IEnumerable<JobStep>?> Due(JobPoll poll);

    /// <summary>Notes that the ring or the reachable nodes have changed, so that a lead may have moved.</summary>
    public virtual void OnMembersChanged()
    {
    }
}

/// <summary>The next step of a job on one subject. Another node may take it at the same time.</summary>
/// <param name="Kind">The kind of task in the status, the metrics and the log.</param>
/// <param name="Id">The subject's id.</param>
/// <param name="Subject">The name of the table, or the location, on which it works.</param>
/// <param name="Run">Does the work, and returns the pause before the next step.</param>
internal sealed record JobStep(string Kind, string Id, string Subject, Func<Task<StepPause>> Run)
{
    /// <summary>The identity within the job. Steps with one key run in turn, and a new key starts at once.</summary>
    public string Key { get; init; } = Id;

    /// <summary>The pause after a failure, or null for <see cref="Job.RetryAfter"/>.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>Whether the step ends the pause after the previous one.</summary>
    public bool IsUrgent { get; init; }

    /// <summary>The nodes whose leader takes the step, or null for every node.</summary>
    public WorkOwners? Owners { get; init; }

    /// <summary>Returns whether this node helps the leader at the moment.</summary>
    public Func<bool> Helps { get; init; } = static () => false;

    /// <summary>Returns a step that needs no pause.</summary>
    public static JobStep Of(string kind, string id, string name, Func<Task> run) => new(kind, id, name, async () =>
    {
        await run();
        return TimeSpan.Zero;
    });
}

/// <summary>The time between a step and the next.</summary>
/// <param name="Min">The part that only <see cref="JobRunner.Wake(Job, string)"/> ends.</param>
/// <param name="Idle">The further wait of a step without work, which <see cref="JobRunner.Resume"/> ends too.</param>
/// <param name="BacksOff">Whether the pause starts at the minimum, and doubles with each such step in a row.</param>
internal readonly record struct StepPause(TimeSpan Min, TimeSpan Idle = default, bool BacksOff = false)
{
    public static implicit operator StepPause(TimeSpan min) => new(min);
}

/// <summary>The end of an attempt whose table is gone, or whose work another node has taken over.</summary>
internal sealed class TaskSupersededException() : Exception("The task has ended, or runs on another node.");

/// <summary>The failure of a task that no further attempt can complete.</summary>
internal sealed class TaskAbandonedException(string reason) : Exception($"It was abandoned, because {reason}.");
