using System.Buffers;

namespace Dynamo.DynamoDb;

/// <summary>Reads responses whose size varies, so that only the time without data can be limited.</summary>
internal static class SlowStreams
{
    private const int MaxBytes = 256 << 20, ReadSize = 4096;

    /// <summary>Reads a response to its end, however long that takes while data arrives.</summary>
    /// <exception cref="OperationCanceledException">No data has arrived within the timeout.</exception>
    /// <exception cref="IOException">The response is incomplete or too large.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadToEnd(
        this Stream body, TimeSpan idleTimeout, TimeProvider time, CancellationToken cancel)
    {
        using var idle = new CancellationTokenSource(idleTimeout, time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(idle.Token, cancel);
        var bytes = new ArrayBufferWriter<byte>();
        while (await body.ReadAsync(bytes.GetMemory(ReadSize), stop.Token).ConfigureAwait(false) is > 0 and var count)
        {
            bytes.Advance(count);
            if (bytes.WrittenCount > MaxBytes) throw new IOException("The response is too large.");
            idle.CancelAfter(idleTimeout);
        }

        return bytes.WrittenMemory;
    }
}
