namespace Dynamo.DynamoDb;

/// <summary>The information that files without types need to be read.</summary>
/// <param name="Keys">The table's partition key and sort key.</param>
/// <param name="Attributes">The keys of the table and its indexes.</param>
/// <param name="Format">The files' format; null to detect it.</param>
/// <param name="ColumnTypes">The types of CSV columns, by name.</param>
/// <param name="Note">Receives the subject and the text of a warning.</param>
internal sealed record ReadContext(
    IReadOnlyList<KeyAttribute> Keys, IEnumerable<KeyAttribute> Attributes, string? Format,
    IReadOnlyDictionary<string, string> ColumnTypes, Action<string, string> Note)
{
    public const string DynamoDbJson = "dynamodb-json", PlainJson = "plain-json", Csv = "csv";

    /// <summary>The separator of CSV files whose header is their first row, and has no types; null to detect.</summary>
    public char? Separator { get; init; }

    /// <summary>The columns of such files if they have no header; otherwise null.</summary>
    public IReadOnlyList<string>? Header { get; init; }

    public CsvTypeHints Hints { get; } = new();
}
