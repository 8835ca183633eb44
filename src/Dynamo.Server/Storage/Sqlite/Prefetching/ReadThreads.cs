using System.Diagnostics;
using Dynamo.Platform;

namespace Dynamo.Storage;

/// <summary>A bounded pool of threads that read the store. They start on demand, and end when idle.</summary>
/// <remarks>The .NET thread pool adds threads too slowly for blocking work, and serves the network too.</remarks>
internal sealed class ReadThreads(int maxThreads, bool waitsForDisk = true)
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10), MaxHold = TimeSpan.FromMilliseconds(2);

    [ThreadStatic]
    private static bool t_isCurrent;

    private readonly Queue<Job> _queue = new();

    // The last thread to fall asleep is woken first, so that those which are not needed end.
    private readonly List<Wakeup> _sleeping = [];
    private int _threads;

    /// <summary>Whether the calling thread belongs to a pool that waits for the disk.</summary>
    public static bool IsCurrent => t_isCurrent;

    /// <summary>Queues work and an action that follows it. Neither may throw.</summary>
    /// <remarks>
    /// A thread that does not wait for the disk goes on with queued work for a moment, and then runs those actions
    /// together. The messages for the partitions of a scan then share frames, which cost more than reading the rows.
    /// </remarks>
    public void Run(Action work, Action? then = null)
    {
        Wakeup? woken = null;
        lock (_queue)
        {
            _queue.Enqueue(new Job(work, then));
            if (_sleeping.Count > 0)
            {
                woken = _sleeping[^1];
                _sleeping.RemoveAt(_sleeping.Count - 1);
            }
            else
            {
                if (_threads == maxThreads) return;
                _threads++;
            }
        }

        if (woken is not null) woken.Signal();
        else new Thread(Work) { IsBackground = true, Name = "dynamo-store-reader" }.UnsafeStart();
    }

    private void Work()
    {
        t_isCurrent = waitsForDisk;
        using var wakeup = new Wakeup();
        List<Action> held = [];
        while (Take(wakeup) is { } first)
        {
            var began = Stopwatch.GetTimestamp();
            for (var job = first; job is not null; job = TakeIfEarly(began))
            {
                job.Work();
                if (job.Then is not null) held.Add(job.Then);
            }

            held.ForEach(static then => then());
            held.Clear();
        }
    }

    private Job? TakeIfEarly(long began)
    {
        if (waitsForDisk || Stopwatch.GetElapsedTime(began) >= MaxHold) return null;
        lock (_queue) return _queue.TryDequeue(out var job) ? job : null;
    }

    private Job? Take(Wakeup wakeup)
    {
        while (true)
        {
            lock (_queue)
            {
                if (_queue.TryDequeue(out var job)) return job;
                _sleeping.Add(wakeup);
            }

            while (!wakeup.Wait(IdleTimeout))
            {
                lock (_queue)
                {
                    // A thread that is no longer listed is about to get its signal.
                    if (!_sleeping.Remove(wakeup)) continue;
                    _threads--;
                    return null;
                }
            }
        }
    }

    private sealed record Job(Action Work, Action? Then);
}
