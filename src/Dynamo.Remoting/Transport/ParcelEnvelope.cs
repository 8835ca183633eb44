using System.Runtime.CompilerServices;
using Dynamo.Core;
using Google.Protobuf;

namespace Dynamo.Client;

/// <summary>An Akka.Remote frame whose message is a <see cref="Parcel"/> or its token.</summary>
/// <remarks>
/// The message is four levels deep in the Protocol Buffers of Akka's WireFormats.proto and ContainerFormats.proto:
/// <code>
///   AkkaProtocolMessage.payload (1) > AckAndEnvelopeContainer.envelope (2) > RemoteEnvelope.message (2)
///     > Payload.message (1), beside Payload.serializerId (2)
/// </code>
/// </remarks>
internal ref struct ParcelEnvelope
{
    private const int Depth = 4, SerializerField = 2;

    [ThreadStatic]
    private static WireWriter? t_scratch;

    private ReadOnlySpan<byte> _frame;
    private Fields _fields;

    public readonly ReadOnlySpan<byte> Body => _frame.Slice(_fields[^1].Start, _fields[^1].Length);

    private static ReadOnlySpan<byte> Path => [1, 2, 2, 1];

    /// <summary>Attempts to parse an untrusted frame. Fails for every message of another serializer.</summary>
    public static bool TryRead(ReadOnlySpan<byte> frame, out ParcelEnvelope envelope)
    {
        envelope = new ParcelEnvelope { _frame = frame };
        var (field, serializer) = (new Field(0, 0, frame.Length), 0UL);
        for (var level = 0; level < Depth; level++)
        {
            if (Find(frame, field, Path[level], out serializer) is not { } inner) return false;
            envelope._fields[level] = field = inner;
        }

        return serializer == Parcel.SerializerId;
    }

    /// <summary>Returns the frame with another body. The result is valid until the thread's next call.</summary>
    public readonly ReadOnlySpan<byte> With(ReadOnlySpan<byte> body)
    {
        Span<int> lengths = stackalloc int[Depth];
        for (var (level, growth) = (Depth - 1, body.Length - Body.Length); level >= 0; level--)
        {
            var field = _fields[level];
            lengths[level] = field.Length + growth;
            growth += CodedOutputStream.ComputeLengthSize(lengths[level]) - (field.Start - field.LengthAt);
        }

        var to = t_scratch ??= new WireWriter();
        to.Clear();
        for (var level = 0; level < Depth; level++)
        {
            to.Raw(_frame[(level == 0 ? 0 : _fields[level - 1].Start).._fields[level].LengthAt]);
            to.Count(lengths[level]);
        }

        to.Raw(body);
        to.Raw(_frame[(_fields[^1].Start + _fields[^1].Length)..]);
        return to.Written;
    }

    // A repeated field would let Akka read the frame differently, and hand the token to another serializer.
    private static Field? Find(ReadOnlySpan<byte> frame, Field message, ulong wanted, out ulong serializer)
    {
        var from = new WireReader(frame.Slice(message.Start, message.Length));
        Field? found = null;
        serializer = 0;
        for (var previous = 0UL; from.Remaining > 0;)
        {
            var tag = (ulong)from.Count(byte.MaxValue);
            var (number, type, at) = (tag >> 3, (WireFormat.WireType)(tag & 7), message.Start + from.Position);
            if (number <= previous) return null;
            previous = number;
            if (type == WireFormat.WireType.Fixed64) from.Fixed64();
            else if (type == WireFormat.WireType.Varint && number == SerializerField) serializer = from.Number();
            else if (type != WireFormat.WireType.LengthDelimited) return null;
            else if (from.Bytes(message.Length).Length is var length && number == wanted)
                found = new Field(at, message.Start + from.Position - length, length);
        }

        return from.Failed ? null : found;
    }

    private readonly record struct Field(int LengthAt, int Start, int Length);

    [InlineArray(Depth)]
    private struct Fields
    {
        private Field _element;
    }
}
