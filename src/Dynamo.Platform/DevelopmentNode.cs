namespace Dynamo.Platform;

/// <summary>The mark of the node processes that <c>dynamo up</c> starts.</summary>
/// <remarks>
/// Such a node expires items promptly, and serves tables from the memory engine. The latter is safe because <c>up</c>
/// never restarts a node: every start in memory is that of a new cluster.
/// </remarks>
internal static class DevelopmentNode
{
    /// <summary>The environment variable that is set to 1. Older programs would reject an option.</summary>
    public const string Variable = "DYNAMO_STARTED_BY_UP";

    public static bool IsThisProcess => Environment.GetEnvironmentVariable(Variable) == "1";
}
