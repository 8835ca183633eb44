using System.Runtime.CompilerServices;
using System.Security.Cryptography;

namespace Dynamo.DynamoDb;

/// <summary>The table layer's source of randomness and concurrency, which the simulator replaces.</summary>
/// <remarks>
/// An await resumes on the thread that completes its task. The layer therefore stays on the simulator's thread, as long
/// as it waits only for its node and its <see cref="TimeProvider"/>, and reaches other threads only through this class.
/// </remarks>
internal class TableRuntime
{
    private static readonly TableRuntime Default = new();

    [ThreadStatic]
    private static TableRuntime? _current;

    /// <summary>The runtime of the calling thread.</summary>
    public static TableRuntime Current
    {
        get => _current ?? Default;
        set => _current = value;
    }

    /// <summary>Returns 64 random bits.</summary>
    public static ulong NextUInt64()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        Current.Fill(bytes);
        return BitConverter.ToUInt64(bytes);
    }

    /// <summary>Returns a random number that is at least 0 and less than 1.</summary>
    public static double NextDouble() => (NextUInt64() >> 11) / (double)(1UL << 53);

    /// <summary>Returns a random UUID (version 4).</summary>
    public static string NewId()
    {
        Span<byte> bytes = stackalloc byte[16];
        Current.Fill(bytes);
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x40);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        return new Guid(bytes, bigEndian: true).ToString();
    }

    /// <summary>Returns an awaitable that resumes in the background, outside the caller's locks.</summary>
    public static YieldAwaiter Yield() => new(Current);

    /// <summary>Waits for a task that other callers await too, and resumes in the background.</summary>
    /// <remarks>Of several awaits of one task, .NET resumes all but the first on the thread pool.</remarks>
    public static async Task<T> Join<T>(Task<T> shared)
    {
        await Task.WhenAny(shared).ConfigureAwait(false);
        await Yield();
        return await shared.ConfigureAwait(false);
    }

#pragma warning disable RS0030 // These are the uses that the simulator overrides.
    /// <summary>Runs an action in the background. Actions may run in any order.</summary>
    public virtual void Post(Action action) =>
        ThreadPool.UnsafeQueueUserWorkItem(static action => action(), action, preferLocal: false);

    /// <summary>Fills a buffer with random bytes.</summary>
    protected virtual void Fill(Span<byte> bytes) => RandomNumberGenerator.Fill(bytes);
#pragma warning restore RS0030

    /// <summary>The result of <see cref="Yield"/>.</summary>
    public readonly struct YieldAwaiter(TableRuntime runtime) : INotifyCompletion
    {
        public bool IsCompleted => false;

        public YieldAwaiter GetAwaiter() => this;

        public void OnCompleted(Action continuation) => runtime.Post(continuation);

        public void GetResult()
        {
        }
    }
}
