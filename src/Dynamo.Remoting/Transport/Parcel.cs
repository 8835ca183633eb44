using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Dynamo.Client;

/// <summary>The pooled body of a message between nodes, which passes through Akka.Remote as a short token.</summary>
/// <remarks>
/// Akka.Remote copies a body three times on each side. The serializer and <see cref="SocketTransport"/> therefore
/// exchange it for a token between them (see <see cref="ParcelEnvelope"/>), so tokens never reach the wire.
/// A parcel has one owner at a time, and the last one calls <see cref="Release"/>. If Akka.Remote drops the message,
/// the parcel is left to the garbage collector.
/// </remarks>
internal sealed class Parcel
{
    /// <summary>The id of the serializer whose messages are parcels.</summary>
    public const int SerializerId = 7301;

    private const int SecretBytes = 8, TokenBytes = SecretBytes + sizeof(long);

    // A token that has not been claimed in this time belongs to a message that was dropped.
    private const long AbandonedAfterMs = 60_000;

    // The secret keeps a peer from passing its own bytes off as a token.
    private static readonly byte[] Secret = RandomNumberGenerator.GetBytes(SecretBytes);
    private static readonly Parcel?[] Deposited = new Parcel?[256];
    private static long s_lastNumber;

    private readonly int _length;
    private byte[]? _buffer;
    private long _number, _depositedAt;

    /// <summary>Creates a parcel with a copy of two spans.</summary>
    public Parcel(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second = default)
    {
        _length = first.Length + second.Length;
        _buffer = ArrayPool<byte>.Shared.Rent(_length);
        first.CopyTo(_buffer);
        second.CopyTo(_buffer.AsSpan(first.Length));
    }

    /// <summary>The body, which is valid until <see cref="Release"/>.</summary>
    public Memory<byte> Bytes => (_buffer ?? throw new ObjectDisposedException(nameof(Parcel))).AsMemory(0, _length);

    /// <summary>Returns whether bytes are the result of <see cref="TryDeposit"/> in this process.</summary>
    public static bool IsToken(ReadOnlySpan<byte> bytes) =>
        bytes.Length == TokenBytes && CryptographicOperations.FixedTimeEquals(bytes[..SecretBytes], Secret);

    /// <summary>Takes the parcel of a token, or returns null if it has been claimed or abandoned.</summary>
    public static Parcel? Claim(ReadOnlySpan<byte> token)
    {
        var number = BinaryPrimitives.ReadInt64LittleEndian(token[SecretBytes..]);
        ref var slot = ref Deposited[number % Deposited.Length];
        var parcel = Volatile.Read(ref slot);
        if (parcel?._number != number) return null;
        return Interlocked.CompareExchange(ref slot, null, parcel) == parcel ? parcel : null;
    }

    /// <summary>Returns a token for <see cref="Claim"/>, or null if too many are unclaimed.</summary>
    public byte[]? TryDeposit()
    {
        (_number, _depositedAt) = (Interlocked.Increment(ref s_lastNumber), Environment.TickCount64);
        ref var slot = ref Deposited[_number % Deposited.Length];
        var other = Volatile.Read(ref slot);
        if (_depositedAt - other?._depositedAt < AbandonedAfterMs) return null;
        byte[] token = [.. Secret, .. stackalloc byte[sizeof(long)]];
        BinaryPrimitives.WriteInt64LittleEndian(token.AsSpan(SecretBytes), _number);
        return Interlocked.CompareExchange(ref slot, this, other) == other ? token : null;
    }

    /// <summary>Returns the buffer to the pool, overwritten so that any later use of it fails at once.</summary>
    public void Release()
    {
        Bytes.Span.Fill(0xDD);
        ArrayPool<byte>.Shared.Return(Interlocked.Exchange(ref _buffer, null)!);
    }
}
