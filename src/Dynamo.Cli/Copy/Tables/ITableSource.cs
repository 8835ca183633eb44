using Dynamo.DynamoDb;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>The tables that a copy reads: those of a cluster, of its backups, or of a DynamoDB endpoint.</summary>
/// <remarks>Every method throws a <see cref="CommandFailure"/> rather than return an incomplete result.</remarks>
internal interface ITableSource
{
    /// <summary>A description for messages.</summary>
    string Name { get; }

    /// <summary>Returns the names of all tables.</summary>
    Task<IReadOnlyList<string>> Tables(CancellationToken cancel);

    /// <summary>Returns a table's definition, or null if there is no such table.</summary>
    Task<TableDefinition?> Describe(string name, CancellationToken cancel);

    /// <summary>Returns the features of a table that are not copied.</summary>
    IReadOnlyList<string> Unsupported(string name) => [];

    /// <summary>Reads a table's items.</summary>
    /// <param name="table">The table.</param>
    /// <param name="position">The position of a page from an earlier scan to continue after; null to start.</param>
    /// <param name="cancel">Cancels the scan.</param>
    IAsyncEnumerable<ItemPage> Scan(TableDefinition table, string? position, CancellationToken cancel);
}

/// <summary>A part of a scan.</summary>
/// <param name="Items">The items.</param>
/// <param name="Position">The position after them; null at the end, or if the source cannot continue a scan.</param>
internal sealed record ItemPage(IReadOnlyList<Item> Items, string? Position = null)
{
    /// <summary>The reasons why items may be missing from the scan.</summary>
    public IReadOnlyList<string> Errors { get; init; } = [];
}
