using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;

namespace Dynamo.Core;

/// <summary>The merged, read-only value of a CRDT or of one of its fields.</summary>
public sealed class DataValue
{
    private DataValue(DataKind kind) => Kind = kind;

    /// <summary>The kind of CRDT, which determines the property that holds the value.</summary>
    public DataKind Kind { get; }

    /// <summary>The elements of a set, in byte order. Empty for other kinds.</summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Elements { get; private set; } = [];

    /// <summary>The fields of a map, sorted by name and then by kind. Empty for other kinds.</summary>
    public ImmutableArray<DataField> Fields { get; private set; } = [];

    /// <summary>A counter's value or a HyperLogLog's estimate. 0 for other kinds.</summary>
    public Int128 Number { get; private set; }

    /// <summary>The value of a register.</summary>
    public ReadOnlyMemory<byte> Bytes { get; private set; }

    /// <summary>Whether a flag is enabled. False for other kinds.</summary>
    public bool IsOn { get; private set; }

    /// <summary>The map field with a given kind and name, or null if there is none.</summary>
    public DataValue? this[DataKind kind, ReadOnlySpan<byte> name]
    {
        get
        {
            foreach (var field in Fields)
                if (field.Kind == kind && field.Name.Span.SequenceEqual(name)) return field.Value;
            return null;
        }
    }

    /// <summary>Decodes a CRDT from a response. Returns null if the response has no CRDT of this kind.</summary>
    /// <param name="siblings">The siblings from a get, or from an update with <c>ReturnBody</c>.</param>
    /// <param name="kind">The expected kind.</param>
    public static DataValue? Of(ImmutableArray<Sibling> siblings, DataKind kind) => Read(siblings) is { } roots
        ? Array.Find(roots, root => root.Kind == kind) : null;

    /// <summary>Decodes a CRDT of any kind, or returns null. If the key has several kinds, prefers the map.</summary>
    public static DataValue? Of(ImmutableArray<Sibling> siblings) =>
        Read(siblings)?.MinBy(static root => root.Kind == DataKind.Map ? 0 : (int)root.Kind);

    /// <summary>Creates an empty value, or the value of a counter that is stored under a plain key.</summary>
    internal static DataValue Plain(DataKind kind, Int128 number = default) => new(kind) { Number = number };

    private static DataValue[]? Read(ImmutableArray<Sibling> siblings)
    {
        if (siblings is not [{ Value: { ContentType: DataView.ContentType } view }]
            || DataView.Read(view) is not { Length: > 0 } leaves) return null;
        return [.. TreeBuilder.Of(leaves, 0).Select(static root => root.Value)];
    }

    // Builds the tree from the flat list of leaves, in which all leaves below a path are adjacent.
    private static class TreeBuilder
    {
        public static ImmutableArray<DataField> Of(ReadOnlySpan<DataLeaf> leaves, int depth)
        {
            var fields = ImmutableArray.CreateBuilder<DataField>();
            while (leaves.Length > 0)
            {
                var step = leaves[0].Path.Span[depth..];
                DataPath.TryStep(ref step, out var kind, out var name);
                var below = depth + 2 + name.Length;
                var count = 1;
                var part = leaves[0].Path.Span[depth..below];
                while (count < leaves.Length && leaves[count].Path.Span[depth..].StartsWith(part)) count++;
                fields.Add(new DataField((DataKind)kind, name.ToArray(), Of((DataKind)kind, leaves[..count], below)));
                leaves = leaves[count..];
            }

            fields.Sort(static (x, y) => x.Name.Span.SequenceCompareTo(y.Name.Span) is var order and not 0
                ? order : x.Kind.CompareTo(y.Kind));
            return fields.DrainToImmutable();
        }

        private static DataValue Of(DataKind kind, ReadOnlySpan<DataLeaf> leaves, int depth)
        {
            // Skip the container's own row, which only marks that it exists and sorts first.
            var content = leaves[0].Path.Length == depth ? leaves[1..] : leaves;
            var value = new DataValue(kind);
            switch (kind)
            {
                case DataKind.Map:
                    value.Fields = Of(content, depth);
                    break;
                case DataKind.Set or DataKind.GrowOnlySet:
                    value.Elements = Elements(content, depth);
                    break;
                case DataKind.HyperLogLog:
                    value.Number = HyperLogLog.Estimate(content.ToArray().Select(static leaf => leaf.Bytes));
                    break;
                case DataKind.Counter:
                    value.Number = DataView.NumberOf(leaves[0]);
                    break;
                default:
                    value.Bytes = leaves[0].Bytes;
                    value.IsOn = kind == DataKind.Flag && leaves[0].Bytes.Span is [1];
                    break;
            }

            return value;
        }

        private static ImmutableArray<ReadOnlyMemory<byte>> Elements(ReadOnlySpan<DataLeaf> leaves, int depth)
        {
            var elements = ImmutableArray.CreateBuilder<ReadOnlyMemory<byte>>(leaves.Length);
            foreach (var leaf in leaves)
                elements.Add(leaf.Path.Span[depth] == DataPath.LongElement ? leaf.Bytes : leaf.Path[(depth + 2)..]);
            elements.Sort(static (x, y) => x.Span.SequenceCompareTo(y.Span));
            return elements.MoveToImmutable();
        }
    }
}

/// <summary>A field of a map.</summary>
/// <remarks>Fields of different kinds may share a name.</remarks>
public readonly record struct DataField(DataKind Kind, ReadOnlyMemory<byte> Name, DataValue Value);

/// <summary>Writes CRDTs in Riak's JSON format, for the HTTP API and for applications that serialize them.</summary>
/// <remarks>Elements, names and registers are bytes, and are converted to strings by <see cref="KeyText"/>.</remarks>
internal static class DataJson
{
    /// <summary>Writes an object with the type, the value and, unless it is empty, the context.</summary>
    public static void Write(Utf8JsonWriter json, DataValue value, ReadOnlyMemory<byte> context)
    {
        json.WriteStartObject();
        json.WriteString("type", DataKinds.NameOf(value.Kind));
        json.WritePropertyName("value");
        Write(json, value);
        if (!context.IsEmpty) json.WriteBase64String("context", context.Span);
        json.WriteEndObject();
    }

    private static void Write(Utf8JsonWriter json, DataValue value)
    {
        switch (value.Kind)
        {
            case DataKind.Map:
                json.WriteStartObject();
                foreach (var field in value.Fields)
                {
                    json.WritePropertyName($"{KeyText.Of(field.Name.Span)}_{DataKinds.NameOf(field.Kind)}");
                    Write(json, field.Value);
                }

                json.WriteEndObject();
                break;
            case DataKind.Set or DataKind.GrowOnlySet:
                json.WriteStartArray();
                foreach (var element in value.Elements) json.WriteStringValue(KeyText.Of(element.Span));
                json.WriteEndArray();
                break;
            case DataKind.Register:
                json.WriteStringValue(KeyText.Of(value.Bytes.Span));
                break;
            case DataKind.Flag:
                json.WriteBooleanValue(value.IsOn);
                break;
            default:
                json.WriteRawValue(value.Number.ToString(CultureInfo.InvariantCulture));
                break;
        }
    }
}
