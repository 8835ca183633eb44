using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>A condition or filter. A missing value or a type mismatch is no error, and does not match.</summary>
internal abstract class Condition : ExpressionNode
{
    /// <summary>Gets the top-level attributes that the condition reads, possibly with repetitions.</summary>
    public abstract IEnumerable<string> Attributes { get; }

    /// <summary>Evaluates the condition. A missing item is passed as null, and has no attributes.</summary>
    /// <exception cref="ApiException">The deadline has passed.</exception>
    public abstract bool Matches(Item? item, Deadline deadline = default);
}

/// <summary>Conditions joined by AND or by OR.</summary>
internal sealed class Junction(ImmutableArray<Condition> parts, bool isOr) : Condition
{
    public ImmutableArray<Condition> Parts => parts;

    public bool IsOr => isOr;

    public override IEnumerable<string> Attributes => parts.SelectMany(static part => part.Attributes);

    public override bool Matches(Item? item, Deadline deadline = default)
    {
        foreach (var part in parts)
        {
            if (part.Matches(item, deadline) == isOr) return isOr;
        }

        return !isOr;
    }
}

/// <summary>The operator NOT.</summary>
internal sealed class Negation(Condition condition) : Condition
{
    public Condition Negated => condition;

    public override IEnumerable<string> Attributes => condition.Attributes;

    public override bool Matches(Item? item, Deadline deadline = default) => !condition.Matches(item, deadline);
}

/// <summary>The comparisons and Boolean functions.</summary>
internal enum PredicateKind
{
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Between,
    In,
    BeginsWith,
    Contains,
    Exists,
    NotExists,
    HasType,
}

/// <summary>A comparison or a Boolean function, applied to operands.</summary>
internal sealed class Predicate(PredicateKind kind, ImmutableArray<Operand> operands) : Condition
{
    private InList? _list;

    public PredicateKind Kind => kind;

    public ImmutableArray<Operand> Operands => operands;

    public bool IsFunction => kind is PredicateKind.BeginsWith or PredicateKind.Contains
        or PredicateKind.Exists or PredicateKind.NotExists or PredicateKind.HasType;

    /// <summary>Gets whether the matching values of an attribute are contiguous, as a key condition requires.</summary>
    public bool IsRange => kind == PredicateKind.BeginsWith
        || !(IsFunction || kind is PredicateKind.NotEqual or PredicateKind.In);

    /// <summary>Gets the operator or function as an expression spells it.</summary>
    public string Name => kind switch
    {
        PredicateKind.Equal => "=",
        PredicateKind.NotEqual => "<>",
        PredicateKind.Less => "<",
        PredicateKind.LessOrEqual => "<=",
        PredicateKind.Greater => ">",
        PredicateKind.GreaterOrEqual => ">=",
        PredicateKind.Between => "BETWEEN",
        PredicateKind.In => "IN",
        PredicateKind.BeginsWith => "begins_with",
        PredicateKind.Contains => "contains",
        PredicateKind.Exists => "attribute_exists",
        PredicateKind.NotExists => "attribute_not_exists",
        _ => "attribute_type",
    };

    public override IEnumerable<string> Attributes =>
        operands.SelectMany(static operand => operand.Paths).Select(static path => path.Attribute);

    public override bool Matches(Item? item, Deadline deadline = default)
    {
        deadline.Check();
        item ??= Item.Empty;
        if (operands[0].Evaluate(item) is not { } subject)
            return kind is PredicateKind.NotExists or PredicateKind.NotEqual;
        if (kind is PredicateKind.Exists or PredicateKind.NotExists) return kind == PredicateKind.Exists;
        if (kind == PredicateKind.In) return (_list ??= new InList(operands.AsSpan()[1..])).Contains(subject, item);
        if (operands[1].Evaluate(item) is not { } other) return kind == PredicateKind.NotEqual;
        if (kind == PredicateKind.Contains) return Contains(subject, other, item);
        return Holds(kind, subject, other, kind == PredicateKind.Between ? operands[2].Evaluate(item) : null);
    }

    /// <summary>Evaluates a comparison of two values, or BETWEEN, which alone uses <paramref name="upper"/>.</summary>
    public static bool Holds(PredicateKind kind, AttributeValue subject, AttributeValue other, AttributeValue? upper) =>
        kind switch
        {
            PredicateKind.Equal => subject == other,
            PredicateKind.NotEqual => subject != other,
            PredicateKind.Less => Compare(subject, other) < 0,
            PredicateKind.LessOrEqual => Compare(subject, other) <= 0,
            PredicateKind.Greater => Compare(subject, other) > 0,
            PredicateKind.GreaterOrEqual => Compare(subject, other) >= 0,
            PredicateKind.Between => Compare(subject, other) >= 0 && Compare(subject, upper) <= 0,
            PredicateKind.BeginsWith => AreSequences(subject, other) && subject.Bytes.Span.StartsWith(other.Bytes.Span),
            PredicateKind.HasType => AttributeTypes.Named(other.Bytes.Span) == subject.Type,
            _ => throw new ArgumentOutOfRangeException(nameof(kind), kind, "The predicate is not a comparison."),
        };

    // Null if the values have no order. Every comparison with null is false.
    private static int? Compare(AttributeValue left, AttributeValue? right) =>
        right is { } value && value.Type == left.Type && left.Type.IsOrdered()
            ? AttributeValue.Compare(left, value)
            : null;

    private static bool AreSequences(AttributeValue left, AttributeValue right) =>
        left.Type == right.Type && left.Type is AttributeType.S or AttributeType.B;

    private bool Contains(AttributeValue whole, AttributeValue part, Item item)
    {
        if (AreSequences(whole, part)) return Substring.Contains(whole.Bytes.Span, part.Bytes.Span);
        if (whole.Type != AttributeType.L && !whole.Type.IsSet()) return false;
        return operands[0].IndexFor(item).Contains(whole, part);
    }
}

/// <summary>The operands of IN. A filter tests many items, so the constants are hashed.</summary>
internal sealed class InList
{
    // Hashing a long value costs more than comparing it, which mostly ends at its length or its first bytes.
    private const int MaxHashedBytes = 256;

    private readonly HashSet<AttributeValue> _hashed = [];
    private readonly List<Operand> _others = [];

    public InList(ReadOnlySpan<Operand> operands)
    {
        foreach (var operand in operands)
        {
            if (operand is Constant { Value.Bytes.Length: <= MaxHashedBytes } constant) _hashed.Add(constant.Value);
            else _others.Add(operand);
        }
    }

    public bool Contains(AttributeValue subject, Item item)
    {
        if (subject.Bytes.Length <= MaxHashedBytes && _hashed.Contains(subject)) return true;
        foreach (var operand in _others)
        {
            if (operand.Evaluate(item) == subject) return true;
        }

        return false;
    }
}
