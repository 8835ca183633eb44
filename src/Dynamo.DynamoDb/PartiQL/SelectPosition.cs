using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.IO.Hashing;
using System.Text.Json;

namespace Dynamo.DynamoDb;

/// <summary>The place at which a SELECT continues, and its encoding as a <c>NextToken</c>.</summary>
/// <remarks>
/// <code>
///   Base64 of:  checksum (8 bytes) | number of the read (4 bytes) | key as JSON, or nothing
/// </code>
/// The checksum also covers the statement, its parameters and its target, so that a token cannot skip items of another
/// statement. It is no signature: the key is validated like an <c>ExclusiveStartKey</c>.
/// </remarks>
/// <param name="Read">The number of the read in the <see cref="ReadPlan"/>, or 0 for a scan.</param>
/// <param name="After">The last key that the read has evaluated, or null if it has not begun.</param>
internal readonly record struct SelectPosition(int Read, Item? After)
{
    private const int ChecksumBytes = sizeof(ulong), HeaderBytes = ChecksumBytes + sizeof(int);

    public static ApiException Invalid() => ApiException.Validation(
        "Invalid NextToken: it must come from the same statement, with the same parameters, on the same table");

    public static SelectPosition Decode(string token, StatementRequest request, ReadTarget target)
    {
        var bytes = Base64.IsValid(token) ? Convert.FromBase64String(token) : [];
        if (bytes.Length < HeaderBytes || !bytes.AsSpan().StartsWith(Checksum(bytes, request, target))) throw Invalid();
        var read = BinaryPrimitives.ReadInt32BigEndian(bytes.AsSpan(ChecksumBytes));
        if (bytes.Length == HeaderBytes) return new SelectPosition(read, null);
        using var json = RequestJson.Parse(bytes.AsMemory(HeaderBytes));
        var after = Item.Read(json.RootElement);
        target.CheckStartingKey(after);
        return new SelectPosition(read, after);
    }

    public string Encode(StatementRequest request, ReadTarget target)
    {
        var key = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(key)) After?.Write(json);
        byte[] bytes = [.. new byte[HeaderBytes], .. key.WrittenSpan];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(ChecksumBytes), Read);
        Checksum(bytes, request, target).CopyTo(bytes, 0);
        return Convert.ToBase64String(bytes);
    }

    private static byte[] Checksum(byte[] token, StatementRequest request, ReadTarget target) => XxHash3.Hash(
        ValueEncoding.EncodeElements(
        [
            new AttributeValue(AttributeType.B, token.AsMemory(ChecksumBytes)),
            AttributeValue.Of($"{target.Table.Id}/{target.Index?.Id}/{request.Text}"),
            .. request.Parameters,
        ]));
}
