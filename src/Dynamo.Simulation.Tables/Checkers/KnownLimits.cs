namespace Dynamo.Simulation.Tables;

/// <summary>The limits of the product whose effects are expected findings.</summary>
internal static class KnownLimits
{
    public const string MovingGroups = "a group that gains two voters serves no range until they have copied it";
}
