namespace Dynamo.DynamoDb;

/// <summary>Parses a projection expression, which is a list of paths separated by commas.</summary>
internal sealed class ProjectionParser(string text, Placeholders placeholders)
    : ExpressionParser("ProjectionExpression", text, placeholders, [])
{
    public Projection Parse()
    {
        var paths = new PathTree();
        do ParseTarget(paths);
        while (Accept(","));
        Finish();
        return new Projection(paths, isLegacy: false);
    }
}
