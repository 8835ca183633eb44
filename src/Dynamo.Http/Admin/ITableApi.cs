using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>A node's DynamoDB API, as the HTTP port offers it to the console.</summary>
internal interface ITableApi
{
    /// <summary>The configured location of off-site backups, or null.</summary>
    string? OffsiteLocation { get; }

    /// <summary>Serves one call in the DynamoDB protocol, with the permission of an authenticated token.</summary>
    Task Serve(HttpContext http, Grant grant);

    /// <summary>Stops queries from using index entries from before a loss. Returns the failure, or null.</summary>
    Task<Outcome?> RebuildIndexes();

    /// <summary>Returns the writer of a table's imported items, or null if they are stored as sent.</summary>
    /// <param name="definition">The table's stored definition.</param>
    Func<ItemBatchWrite, Task<Outcome>>? ImporterFor(Value definition);
}
