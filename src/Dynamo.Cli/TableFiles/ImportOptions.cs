using Dynamo.DynamoDb;

namespace Dynamo.Cli.TableFiles;

/// <summary>The options of <c>dynamo import</c> that a copy does not have.</summary>
/// <param name="Existing">The treatment of items that are in the table.</param>
/// <param name="Format">The files' format; null to detect it.</param>
/// <param name="ColumnTypes">The types of CSV columns, by name.</param>
internal sealed record ImportOptions(
    ExistingItems Existing, string? Format, IReadOnlyDictionary<string, string> ColumnTypes)
{
    public const string DynamoDbJson = "dynamodb-json", PlainJson = "plain-json", Csv = "csv";
}

/// <summary>The information that files without types need to be read.</summary>
/// <param name="Table">The table that receives the items.</param>
/// <param name="Options">The options.</param>
/// <param name="Note">Receives the subject and the text of a warning.</param>
internal sealed record ReadContext(TableDefinition Table, ImportOptions Options, Action<string, string> Note)
{
    public CsvTypeHints Hints { get; } = new();
}
