using System.Collections.Immutable;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>A step of a document path: the name of a map's member, or an index in a list.</summary>
internal readonly struct PathStep(ReadOnlyMemory<byte> name, int index)
{
    /// <summary>Orders names as a map stores them, and indexes numerically.</summary>
    public static readonly Comparer<PathStep> Order = Comparer<PathStep>.Create(static (left, right) =>
        left.Index != right.Index
            ? left.Index.CompareTo(right.Index)
            : left.Name.Span.SequenceCompareTo(right.Name.Span));

    /// <summary>Gets the member's name in UTF-8. It is empty for an index.</summary>
    public ReadOnlyMemory<byte> Name { get; } = name;

    /// <summary>Gets the index, or -1 for a member.</summary>
    public int Index { get; } = index;

    public bool IsIndex => Index >= 0;

    public static PathStep Member(ReadOnlyMemory<byte> name) => new(name, -1);

    public static PathStep Member(string name) => Member(Encoding.UTF8.GetBytes(name));

    public static PathStep Element(int index) => new(default, index);

    public override string ToString() => IsIndex ? $"[{Index}]" : Encoding.UTF8.GetString(Name.Span);
}

/// <summary>A path to an attribute or a nested value, such as <c>orders[2].total</c>.</summary>
internal sealed class DocumentPath(ImmutableArray<PathStep> steps) : Operand
{
    private const int MaxShownNameBytes = 255;

    public ImmutableArray<PathStep> Steps => steps;

    /// <summary>Gets the name of the top-level attribute.</summary>
    public string Attribute => field ??= steps[0].ToString();

    public override IEnumerable<DocumentPath> Paths => [this];

    /// <summary>Creates the path of a top-level attribute, whose name is taken literally.</summary>
    public static DocumentPath Of(string attribute) => new([PathStep.Member(attribute)]);

    public override AttributeValue? Evaluate(Item item)
    {
        var value = item.Map;
        foreach (var step in steps)
        {
            var next = step.IsIndex ? item.Index.Element(value, step.Index) : item.Index.Member(value, step.Name.Span);
            if (next is null) return null;
            value = next.Value;
        }

        return value;
    }

    public bool IsSameAs(DocumentPath other) =>
        steps.Length == other.Steps.Length
        && steps.Zip(other.Steps).All(static pair => PathStep.Order.Compare(pair.First, pair.Second) == 0);

    /// <summary>Returns the path as DynamoDB's error messages show it, such as <c>[orders, [2], total]</c>.</summary>
    public override string ToString() => $"[{string.Join(", ", steps.Select(Show))}]";

    // A placeholder of two characters can stand for a name of 64 KB, in each of a thousand steps.
    private static string Show(PathStep step) => step.Name.Length <= MaxShownNameBytes
        ? step.ToString()
        : Encoding.UTF8.GetString(step.Name.Span[..MaxShownNameBytes]) + "...";
}
