namespace Dynamo.DynamoDb;

/// <summary>A ProjectionExpression, or the legacy AttributesToGet.</summary>
internal sealed class Projection(PathTree paths, bool isLegacy)
{
    /// <summary>Gets the top-level attributes that are selected, wholly or in part.</summary>
    public IEnumerable<string> Attributes => paths.Attributes;

    /// <summary>Gets whether the request used AttributesToGet.</summary>
    public bool IsLegacy => isLegacy;

    public Item Apply(Item item) => paths.Project(item);
}
