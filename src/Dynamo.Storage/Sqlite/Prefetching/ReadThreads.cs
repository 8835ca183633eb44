namespace Dynamo.Storage;

/// <summary>A bounded pool of threads that wait for the disk. They start on demand, and end when idle.</summary>
/// <remarks>The .NET thread pool adds threads too slowly for blocking work, and serves the network too.</remarks>
internal sealed class ReadThreads(int maxThreads)
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);

    [ThreadStatic]
    private static bool t_isCurrent;

    private readonly Queue<Action> _queue = new();
    private int _threads, _idle;

    /// <summary>Whether the calling thread belongs to such a pool.</summary>
    public static bool IsCurrent => t_isCurrent;

    /// <summary>Queues work, which must not throw.</summary>
    public void Run(Action work)
    {
        lock (_queue)
        {
            _queue.Enqueue(work);
            Monitor.Pulse(_queue);
            if (_queue.Count <= _idle || _threads == maxThreads) return;
            _threads++;
        }

        new Thread(Work) { IsBackground = true, Name = "dynamo-store-reader" }.UnsafeStart();
    }

    private void Work()
    {
        t_isCurrent = true;
        while (Take() is { } work) work();
    }

    private Action? Take()
    {
        lock (_queue)
        {
            _idle++;
            for (var isWanted = true; isWanted && _queue.Count == 0;) isWanted = Monitor.Wait(_queue, IdleTimeout);
            _idle--;
            if (_queue.TryDequeue(out var work)) return work;
            _threads--;
            return null;
        }
    }
}
