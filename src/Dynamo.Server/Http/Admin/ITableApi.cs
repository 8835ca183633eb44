using Microsoft.AspNetCore.Http;

namespace Dynamo.Http;

/// <summary>A node's DynamoDB API, as the HTTP port offers it to the console.</summary>
internal interface ITableApi
{
    /// <summary>The configured location of off-site backups, or null.</summary>
    string? OffsiteLocation { get; }

    /// <summary>Serves one call in the DynamoDB protocol, with the permission of an authenticated token.</summary>
    Task Serve(HttpContext http, Grant grant);

    /// <summary>Recovers hidden tables, and resets the indexes from before a loss. Returns the failure, or null.</summary>
    /// <param name="onRecovered">Receives the new name of each table that a later one of its name had hidden.</param>
    Task<Outcome?> AfterLoss(Action<string> onRecovered);

    /// <summary>Returns the last era for an item's write. Its definition must be read afterwards.</summary>
    long EraOf(Key key);

    /// <summary>Adopts the eras of a rejected write.</summary>
    void Learn(KnownEras eras);

    /// <summary>Returns the writer of a table's imported items, or null if they are stored as sent.</summary>
    /// <param name="definition">The table's stored definition.</param>
    Func<ItemBatchWrite, Task<Outcome>>? ImporterFor(Value definition);
}
