using System.Runtime.ExceptionServices;
using Dynamo.DynamoDb;

namespace Dynamo.Simulation.Tables;

/// <summary>The seeded, single-threaded scheduler of a run's asynchronous code.</summary>
internal sealed class SimulatedRuntime : TableRuntime
{
    // .NET moves a continuation to the thread pool when the stack runs low.
    private const int StackBytes = 16 << 20, MaxPostMicroseconds = 50;

    private readonly Simulator _simulator;
    private readonly Prng _random;
    private readonly int _threadId = Environment.CurrentManagedThreadId;
    private SimulatedNode? _running;
    private volatile string? _escape;

    /// <summary>Creates the runtime of the calling thread, which <see cref="OnOwnThread"/> must have started.</summary>
    public SimulatedRuntime(Simulator simulator)
    {
        _simulator = simulator;
        _random = new Prng(simulator.Environment.Seed ^ 0x7AB1E5);
        Current = this;
    }

    /// <summary>The report of code that has left the run's thread, or null if none has.</summary>
    public string? Escape => _escape;

    /// <summary>The node whose process is running, or null.</summary>
    public SimulatedNode? Running => _running;

    /// <summary>Runs a function on a thread without a synchronization context, on which awaits resume inline.</summary>
    public static T OnOwnThread<T>(Func<T> run)
    {
        T result = default!;
        ExceptionDispatchInfo? failure = null;
        var thread = new Thread(Run, StackBytes) { IsBackground = true };
        thread.UnsafeStart();
        thread.Join();
        failure?.Throw();
        return result;

        void Run()
        {
            try
            {
                result = run();
            }
            catch (Exception error)
            {
                failure = ExceptionDispatchInfo.Capture(error);
            }
        }
    }

    public override void Post(Action action) => Post(_running, action);

    /// <summary>Runs an action after a short random delay, in a node's process or, for null, outside all.</summary>
    public void Post(SimulatedNode? node, Action action) => After(node, 1 + _random.Below(MaxPostMicroseconds), action);

    /// <summary>Runs an action later. A pause of the node delays it, and the end of its process drops it.</summary>
    public void After(SimulatedNode? node, long microseconds, Action action)
    {
        if (Environment.CurrentManagedThreadId != _threadId)
        {
            _escape ??= $"Code has left the simulator's thread; use {nameof(TableRuntime)}.\n{Environment.StackTrace}";
            return;
        }

        var incarnation = node?.Incarnation;
        _simulator.After(microseconds, () =>
        {
            if (node?.Incarnation != incarnation) return;
            if (node?.PausedUntil > _simulator.Now) After(node, node.PausedUntil - _simulator.Now, action);
            else RunIn(node, action);
        });
    }

    /// <summary>Runs an action now, so that the work that it posts belongs to a node's process.</summary>
    public void RunIn(SimulatedNode? node, Action action)
    {
        _running = node;
        action();
        _running = null;
    }

    protected override void Fill(Span<byte> bytes)
    {
        foreach (ref var next in bytes) next = (byte)_random.Next();
    }
}
