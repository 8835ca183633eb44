using System.CommandLine;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class PreflistCommand
{
    private const string Summary = "Show a key's preference list: the nodes that store it.";

    private const string Details = """
        The primaries are listed in ring order, followed by the fallbacks that substitute for unreachable primaries.
        The key does not have to exist.

        Examples:
          dynamo preflist carts alice
        """;

    public static Command Create(Session session)
    {
        var bucket = KeyArguments.Bucket();
        var key = KeyArguments.Key();
        var command = new DocumentedCommand("preflist", Summary, Details) { bucket, key };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var (b, k) = (Uri.EscapeDataString(parse.GetValue(bucket)!), Uri.EscapeDataString(parse.GetValue(key)!));
            var type = node.BucketType is { } named ? $"?type={Uri.EscapeDataString(named)}" : "";
            var response = await node.Json<PreferenceListResponse>($"/admin/preflist/{b}/{k}{type}", cancel);
            return session.Print(parse, response, () => Show(session.Terminal, response));
        });
    }

    private static void Show(Terminal terminal, PreferenceListResponse response)
    {
        var table = new Table().RoundedBorder().AddColumns("", "node", "role", "reachable");
        foreach (var node in response.Primaries) Add(node, "primary");
        foreach (var node in response.Fallbacks) Add(node, "fallback");
        terminal.Text.WriteLine($"position {response.Position}, partition {response.Partition}, n_val {response.NVal}");
        terminal.Pretty.Write(table);

        void Add(PreferredNode node, string role)
        {
            var position = $"{table.Rows.Count + 1}";
            table.AddRow(position, Markup.Escape(node.Node), role, node.Reachable ? "[green]yes[/]" : "[red]no[/]");
        }
    }
}
