using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using Dynamo.Cli.Bench;

namespace Dynamo.Bench.Scenarios;

/// <summary>A pipelined connection that uses the Redis protocol (RESP).</summary>
internal sealed class RedisConnection : IDisposable
{
    private const int Keys = 10_000, ValueBytes = 100;
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Random _random = new(1);
    private readonly byte[] _value = new byte[ValueBytes];
    private readonly MemoryStream _out = new();
    private readonly Queue<(long Began, bool IsPut)> _inFlight = [];
    private byte[] _in = new byte[64 << 10];
    private int _length;

    public RedisConnection(string host, int port)
    {
        _socket.Connect(host, port);
        // Use only letters, so that a value never contains a RESP line terminator.
        for (var i = 0; i < ValueBytes; i++) _value[i] = (byte)('a' + _random.Next(26));
    }

    /// <summary>Writes each key once.</summary>
    public void Load()
    {
        for (var key = 0; key < Keys; key++)
        {
            Enqueue(key, isPut: true);
            if (_inFlight.Count < 256 && key < Keys - 1) continue;
            Send();
            while (_inFlight.Count > 0) Receive(static (_, _, _) => { });
        }
    }

    /// <summary>Runs half gets and half sets for the given time. Returns latencies and the error count.</summary>
    public (LatencyHistogram Gets, LatencyHistogram Puts, long Failed) Run(int inFlight, TimeSpan time)
    {
        var (gets, puts, failed) = (new LatencyHistogram(), new LatencyHistogram(), 0L);
        var end = Stopwatch.GetTimestamp() + (long)(time.TotalSeconds * Stopwatch.Frequency);
        while (true)
        {
            while (_inFlight.Count < inFlight && Stopwatch.GetTimestamp() < end) Enqueue(_random.Next(Keys), _random.Next(2) == 0);
            if (_inFlight.Count == 0) return (gets, puts, failed);
            Send();
            Receive((began, isPut, hasFailed) =>
            {
                if (hasFailed) failed++;
                else (isPut ? puts : gets).Record(Stopwatch.GetElapsedTime(began));
            });
        }
    }

    public void Dispose()
    {
        _socket.Dispose();
        _out.Dispose();
    }

    private void Enqueue(int key, bool isPut)
    {
        var name = $"k{key}";
        _out.Write(Encoding.ASCII.GetBytes($"*{(isPut ? 3 : 2)}\r\n$3\r\n{(isPut ? "SET" : "GET")}\r\n${name.Length}\r\n{name}\r\n"));
        if (isPut)
        {
            _out.Write(Encoding.ASCII.GetBytes($"${ValueBytes}\r\n"));
            _out.Write(_value);
            _out.Write("\r\n"u8);
        }

        _inFlight.Enqueue((Stopwatch.GetTimestamp(), isPut));
    }

    private void Send()
    {
        for (var sent = 0; sent < _out.Length;) sent += _socket.Send(_out.GetBuffer().AsSpan(sent, (int)_out.Length - sent));
        _out.SetLength(0);
    }

    private void Receive(Action<long, bool, bool> ended)
    {
        if (_length == _in.Length) Array.Resize(ref _in, _in.Length * 2);
        var read = _socket.Receive(_in.AsSpan(_length));
        if (read == 0) throw new BenchException("redis-server has closed the connection.");
        _length += read;
        var at = 0;
        while (RespReply.TryRead(_in.AsSpan(at, _length - at), out var length, out var isError))
        {
            at += length;
            var (began, isPut) = _inFlight.Dequeue();
            ended(began, isPut, isError);
        }

        _in.AsSpan(at, _length - at).CopyTo(_in);
        _length -= at;
    }
}

/// <summary>Parses the RESP replies to GET and SET: +OK, -ERR, $-1 or a bulk string.</summary>
internal static class RespReply
{
    /// <summary>Attempts to parse the first reply and its length in bytes. Returns false if it is incomplete.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out int length, out bool isError)
    {
        (length, isError) = (0, false);
        var line = bytes.IndexOf("\r\n"u8);
        if (line < 0) return false;
        isError = bytes[0] == '-';
        length = line + 2;
        if (bytes[0] != '$') return true;
        var size = int.Parse(bytes[1..line], provider: System.Globalization.CultureInfo.InvariantCulture);
        if (size >= 0) length += size + 2;
        return length <= bytes.Length;
    }
}
