using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>One predicate of a <see cref="SearchCondition"/>, with its attribute on the left.</summary>
/// <param name="Kind">The predicate.</param>
/// <param name="Operator">Its name as the request spells it.</param>
/// <param name="Attribute">The top-level attribute.</param>
/// <param name="Values">The other operands.</param>
internal sealed record SearchComparison(
    PredicateKind Kind, string Operator, string Attribute, ImmutableArray<AttributeValue> Values)
{
    public bool IsRange => Kind is PredicateKind.Less or PredicateKind.LessOrEqual or PredicateKind.Greater
        or PredicateKind.GreaterOrEqual or PredicateKind.Between;

    /// <exception cref="ApiException">A search does not allow the predicate.</exception>
    public static SearchComparison Of(Predicate predicate)
    {
        const string Placeholders = "expression attribute values (:value), not attribute names";
        var (kind, operands) = (predicate.Kind, predicate.Operands);
        var function = operands.Any(static operand => operand is SizeOf) ? "size"
            : predicate is { IsFunction: true, Kind: not (PredicateKind.Exists or PredicateKind.NotExists) }
                ? predicate.Name
                : null;
        if (function is not null)
            throw Invalid($"The function is not allowed in a search condition; function: {function}");
        if (operands.Skip(1).Any(static operand => operand is DocumentPath))
        {
            if (kind == PredicateKind.In) throw Invalid($"The IN operator list must contain only {Placeholders}");
            if (kind == PredicateKind.Between) throw Invalid($"The BETWEEN operator bounds must be {Placeholders}");
            (kind, operands) = (KeyCondition.Mirror(kind), [operands[1], operands[0]]);
        }

        if (operands.OfType<DocumentPath>().Any(static path => path.Steps.Length > 1))
            throw Invalid("SearchConditionExpression cannot have conditions on nested attributes");
        if (operands is [DocumentPath, DocumentPath])
            throw Invalid("Invalid condition in SearchConditionExpression: Multiple attribute names used in one condition");
        if (operands[0] is not DocumentPath subject) throw Invalid("A condition must name an attribute");
        return new(kind, predicate.Name, subject.Attribute, [.. operands.OfType<Constant>().Select(static c => c.Value)]);
    }

    public static ApiException Invalid(string detail) =>
        ApiException.Validation($"Invalid SearchConditionExpression: {detail}");

    /// <summary>Returns the step that tests it, or for <c>&lt;&gt;</c> and <c>attribute_exists</c> its opposite.</summary>
    public FilterStep ToStep(int filter)
    {
        if (Values.IsEmpty) return new FilterStep(FilterOperator.In, filter, [0]);
        var numbers = Values.Select(static value => VectorTerms.NumberOf(value)).Where(static n => n != 0).ToList();

        // A term that has not been rewritten yet has the hash of its number.
        if (!IsRange) return new FilterStep(FilterOperator.In, filter, [.. Values.Select(VectorTerms.HashOf), .. numbers]);
        return new FilterStep(FilterOperator.Between, filter, Kind switch
        {
            PredicateKind.Less => [1, numbers[0] - 1],
            PredicateKind.LessOrEqual => [1, numbers[0]],
            PredicateKind.Greater => [numbers[0] + 1, ulong.MaxValue],
            PredicateKind.GreaterOrEqual => [numbers[0], ulong.MaxValue],
            _ => [.. numbers],
        });
    }
}
