using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Dynamo.Core.Consensus;

/// <summary>A hash of a page's keys, their accepted ballots, and whether the page is the last.</summary>
/// <remarks>
/// A ballot has one value, so equal digests mean equal records. Clients choose the keys, and a collision would hide a
/// chosen value from a new voter, so the hash is a cryptographic one. A thread computes one digest at a time.
/// </remarks>
internal readonly ref struct RowDigest
{
    [ThreadStatic]
    private static WireWriter? t_scratch;

    private readonly WireWriter _content = t_scratch ??= new WireWriter();

    public RowDigest(bool isLast)
    {
        _content.Clear();
        _content.Bool(isLast);
    }

    public void Add(ReadOnlySpan<byte> bucket, ReadOnlySpan<byte> name, Ballot accepted)
    {
        _content.Bytes(bucket);
        _content.Bytes(name);
        _content.Ballot(accepted);
    }

    public UInt128 Hash()
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(_content.Written, hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }
}
