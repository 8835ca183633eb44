using System.Diagnostics;
using Dynamo.Core;

namespace Dynamo.Chaos.Beds;

/// <summary>Network conditions in one direction between two nodes.</summary>
/// <param name="Loss">The fraction of packets dropped, from 0 to 1.</param>
/// <param name="Delay">The minimum one-way delay.</param>
/// <param name="Jitter">The maximum additional random delay, which can reorder packets.</param>
internal sealed record PacketConditions(double Loss, TimeSpan Delay, TimeSpan Jitter)
{
    public static readonly PacketConditions Good = new(0, TimeSpan.Zero, TimeSpan.Zero);
    public static readonly PacketConditions Cut = Good with { Loss = 1 };
}

/// <summary>Forwards IP packets between namespaces, with configurable loss and delay per pair and direction.</summary>
/// <remarks>
/// <code>
///   namespace of node 1                this process                 namespace of node 2
///   TCP -- dyn0 (a TUN device) -- read, drop/delay, write  -- dyn0 (a TUN device) -- TCP
/// </code>
/// A bridge with netem on veth pairs needs modules that many kernels lack. TUN devices are widely available and
/// disappear when their process exits. Ports are numbered by the last byte of their address.
/// Each packet is delayed once, by the thread of its source port. These threads have real-time priority so that
/// the simulated latency does not depend on CPU load.
/// </remarks>
internal sealed class PacketSwitch : IDisposable
{
    private const int MaxPacket = 65_536, MinHeader = 20, DestinationAt = 19;
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(200);
    private readonly int[] _files;
    private readonly PacketConditions[,] _conditions;
    private readonly List<Thread> _threads = [];
    private volatile bool _closing;
    private long _carried, _lost;

    /// <summary>Starts forwarding between open TUN devices.</summary>
    /// <param name="files">File descriptors; index i is the device whose address ends in i + 1.</param>
    /// <param name="seed">The seed for packet loss and jitter.</param>
    public PacketSwitch(int[] files, ulong seed)
    {
        _files = files;
        _conditions = new PacketConditions[files.Length, files.Length];
        HealAll();
        for (var port = 0; port < files.Length; port++)
        {
            var (from, random) = (port, new Prng(seed + (ulong)port));
            Start(() => Forward(from, random));
        }
    }

    /// <summary>The numbers of packets forwarded and deliberately dropped.</summary>
    public (long Carried, long Lost) Counts => (Interlocked.Read(ref _carried), Interlocked.Read(ref _lost));

    /// <summary>Sets the conditions from one node to another.</summary>
    public void Set(int from, int to, PacketConditions conditions) => Volatile.Write(ref _conditions[from, to], conditions);

    /// <summary>Sets the conditions for every pair and direction.</summary>
    public void SetAll(PacketConditions conditions)
    {
        for (var from = 0; from < _files.Length; from++)
            for (var to = 0; to < _files.Length; to++) Set(from, to, conditions);
    }

    /// <summary>Removes all loss and delay.</summary>
    public void HealAll() => SetAll(PacketConditions.Good);

    public void Dispose()
    {
        _closing = true;
        foreach (var thread in _threads) thread.Join();
        foreach (var file in _files) Kernel.Close(file);
    }

    private void Start(Action loop)
    {
        var thread = new Thread(() =>
        {
            Kernel.SetRealTimePriority();
            loop();
        })
        { IsBackground = true, Name = "switch" };
        _threads.Add(thread);
        thread.Start();
    }

    private void Forward(int from, Prng random)
    {
        var packet = new byte[MaxPacket];
        var delayed = new PriorityQueue<(int To, byte[] Packet), long>();
        while (!_closing)
        {
            var wait = delayed.TryPeek(out _, out var first) ? Stopwatch.GetElapsedTime(Stopwatch.GetTimestamp(), first) : LongestWait;
            var length = Kernel.ReadPacket(_files[from], packet, wait < LongestWait ? wait : LongestWait);
            if (length > 0) Enqueue(from, packet.AsSpan(0, length), delayed, random);
            while (delayed.TryPeek(out var next, out var due) && due <= Stopwatch.GetTimestamp())
            {
                delayed.Dequeue();
                Kernel.WritePacket(_files[next.To], next.Packet, next.Packet.Length);
            }
        }
    }

    private void Enqueue(int from, ReadOnlySpan<byte> packet, PriorityQueue<(int To, byte[] Packet), long> delayed, Prng random)
    {
        // Ignore anything but IPv4: a new device sends IPv6 discovery packets.
        if (packet.Length < MinHeader || packet[0] >> 4 != 4) return;
        var to = packet[DestinationAt] - 1;
        if (to < 0 || to >= _files.Length) return;
        var conditions = Volatile.Read(ref _conditions[from, to]);
        if (conditions.Loss > 0 && random.Chance(conditions.Loss))
        {
            Interlocked.Increment(ref _lost);
            return;
        }

        Interlocked.Increment(ref _carried);
        var jitter = TimeSpan.FromMilliseconds(random.Below(1 + (int)conditions.Jitter.TotalMilliseconds));
        delayed.Enqueue((to, packet.ToArray()), Stopwatch.GetTimestamp() + (long)((conditions.Delay + jitter).TotalSeconds * Stopwatch.Frequency));
    }
}
