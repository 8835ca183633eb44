namespace Dynamo.DynamoDb;

/// <summary>The mark of a table whose log is archived off-site.</summary>
/// <param name="Timeline">The timeline's id.</param>
/// <param name="FromCreation">Whether the log has every write of the table, so that its first base is empty.</param>
internal sealed record OffsiteMark(string Timeline, bool FromCreation);
