namespace Dynamo.DynamoDb;

/// <summary>The validation of a <c>SearchConditionExpression</c>: equalities that are joined by AND.</summary>
internal static class SearchCondition
{
    private const string Name = "SearchConditionExpression";

    /// <summary>Returns the attributes that an item must have.</summary>
    public static Item Resolve(Condition? condition, IndexDefinition index)
    {
        if (condition is null)
            return index.PartitionKeys.IsEmpty
                ? Item.Empty
                : throw ApiException.Validation($"{Name} must be provided when SearchSchema has a HASH key");
        if (condition.Attributes.Except(index.Keys.Select(static key => key.Name)).FirstOrDefault() is { } unknown)
            throw ApiException.Validation(
                $"{Name} must not contain any attributes that is not in SearchSchema. Invalid attribute: {unknown}");

        var parts = PartsOf(condition).Select(EqualityOf).ToList();
        if (index.PartitionKeys is [var hash] && !parts.Exists(part => part?.Attribute == hash.Name))
            throw ApiException.Validation(
                $"{Name} must use = on the HASH attribute, not inside OR or NOT; HASH attribute: {hash.Name}");

        Dictionary<string, AttributeValue> required = [];
        foreach (var part in parts)
        {
            var (attribute, value) = part ?? throw ApiException.Validation(
                $"Invalid comparator used in {Name}. Compare top-level attributes to values with =, joined by AND.");
            if (index.Keys.First(key => key.Name == attribute).Type is var type && type != value.Type)
                throw ApiException.InvalidParameter(
                    $"Type mismatch for {attribute} in {Name}. Expected: {type} Actual: {value.Type}");
            if (!required.TryAdd(attribute, value))
                throw ApiException.Validation($"{Name} must only contain one condition for {attribute}");
        }

        return Item.Of(required);
    }

    private static IEnumerable<Condition> PartsOf(Condition condition) =>
        condition is Junction { IsOr: false } all ? all.Parts.SelectMany(PartsOf) : [condition];

    private static (string Attribute, AttributeValue Value)? EqualityOf(Condition condition) =>
        condition is not Predicate { Kind: PredicateKind.Equal } equality ? null : equality.Operands switch
        {
            [DocumentPath { Steps.Length: 1 } path, Constant constant] => (path.Attribute, constant.Value),
            [Constant constant, DocumentPath { Steps.Length: 1 } path] => (path.Attribute, constant.Value),
            _ => null,
        };
}
