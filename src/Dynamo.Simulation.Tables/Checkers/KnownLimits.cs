namespace Dynamo.Simulation.Tables;

/// <summary>The limits of the product whose effects are expected findings.</summary>
internal static class KnownLimits
{
    public const string MovingGroups = "a group that gains two voters serves no range until they have copied it";
    public const string StalledLog = "an item accepts few writes while its log is stalled";
    public const string TransactionRecord = "a transaction's record can be in a group without a majority";
    public const string Intent = "an index shows a transaction's write only once its intent is applied";
}
