using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Cli.Copy;
using Dynamo.Cli.Http;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.Sql;

/// <summary>Executes one statement, and prints its items in bounded memory.</summary>
/// <param name="client">The node.</param>
/// <param name="terminal">The output.</param>
/// <param name="keys">The table's key attributes for a grid; null for JSON lines.</param>
internal sealed class StatementRun(TableClient client, Terminal terminal, List<string>? keys)
{
    private const string Operation = "ExecuteStatement";

    // Items need not share attributes, so a grid can grow with the square of its rows.
    private const int RowsPerGrid = 100;

    private readonly TransientRetry _retry = new(TimeSpan.FromSeconds(30));
    private readonly List<JsonElement> _rows = [];
    private long _printed;

    /// <summary>Executes an INSERT, UPDATE or DELETE.</summary>
    public async Task Write(JsonObject request, CancellationToken cancel)
    {
        Print((await client.Write(Operation, request, cancel)).GetProperty("Items").EnumerateArray());
        Flush();
    }

    /// <summary>Executes a SELECT to its last page, or until a number of items have been printed.</summary>
    public async Task Select(JsonObject request, int? limit, CancellationToken cancel)
    {
        request["Limit"] = limit;
        var page = await client.Send(Operation, request, cancel);

        // Limit counts evaluated items, so a selective filter would need a request for every few of them.
        request.Remove("Limit");
        while (!terminal.IsOutputClosed())
        {
            var items = page.GetProperty("Items");
            var wanted = (int?)(limit - _printed) ?? int.MaxValue;
            Print(items.EnumerateArray().Take(wanted));
            var token = JsonInput.Member(page, "NextToken")?.GetString();
            if (token is null || _printed == limit) Flush();
            if (token is null && items.GetArrayLength() <= wanted)
            {
                if (keys is not null) terminal.Text.WriteLine($"({CopyReport.Count(_printed, "item")})");
                return;
            }

            if (_printed == limit)
            {
                terminal.Error.WriteLine($"Stopped at --limit {limit}. More items may match.");
                return;
            }

            request["NextToken"] = token;
            page = await NextPage(request, cancel);
        }
    }

    private async Task<JsonElement> NextPage(JsonObject request, CancellationToken cancel)
    {
        try
        {
            return await _retry.Try(token => client.Send(Operation, request, token), cancel);
        }
        catch (CommandFailure failure)
        {
            Flush();
            throw new CommandFailure(
                failure.ExitCode,
                $"The result is incomplete after {CopyReport.Count(_printed, "item")}. {failure.Message}");
        }
    }

    private void Print(IEnumerable<JsonElement> items)
    {
        foreach (var item in items)
        {
            _printed++;
            if (keys is null) terminal.Json(item);
            else _rows.Add(item);
            if (_rows.Count == RowsPerGrid) Flush();
        }
    }

    private void Flush()
    {
        if (_rows.Count == 0) return;
        if (_printed > _rows.Count) terminal.Text.WriteLine();
        ItemGrid.Write(terminal.Text, _rows, keys!);
        _rows.Clear();
    }
}
