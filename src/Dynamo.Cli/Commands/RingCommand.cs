using System.CommandLine;
using System.Globalization;
using Dynamo.Http;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class RingCommand
{
    private const string Summary = "Draw the ring and show each node's share of it.";

    private const string Details = """
        Each letter is a partition, in ring order. Its colour and letter identify the owner.

        Examples:
          dynamo ring
          dynamo ring --json
        """;

    // A larger ring does not fit on a screen, so only the shares are printed.
    private const int MaxDrawn = 4096;
    private const int PerRow = 64;
    private const string Letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

    private static readonly Color[] Colours =
    [
        Color.DodgerBlue1, Color.Orange1, Color.Green3, Color.Red1, Color.MediumPurple1, Color.Yellow1, Color.Aqua,
        Color.HotPink, Color.Chartreuse1, Color.SandyBrown, Color.SteelBlue1, Color.Grey70,
    ];

    public static Command Create(Session session)
    {
        var command = new DocumentedCommand("ring", Summary, Details);
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var ring = await node.Json<RingResponse>("/admin/ring", cancel);
            return session.Print(parse, new { ring.Partitions, ring.Owners }, () => Draw(session.Terminal, ring));
        });
    }

    private static void Draw(Terminal terminal, RingResponse ring)
    {
        var names = ring.Owners.Distinct().Order(StringComparer.Ordinal).ToList();
        var index = names.Select((name, i) => (name, i)).ToDictionary(pair => pair.name, pair => pair.i);
        if (ring.Owners.Count <= MaxDrawn)
            for (var start = 0; start < ring.Owners.Count; start += PerRow)
            {
                var marks = ring.Owners.Skip(start).Take(PerRow).Select(owner => Mark(index[owner]));
                terminal.Pretty.MarkupLine($"{start,5}  {string.Concat(marks)}");
            }
        else
            terminal.Text.WriteLine($"{ring.Owners.Count} partitions are too many to draw.");

        terminal.Text.WriteLine();
        foreach (var name in names)
        {
            var owned = ring.Owners.Count(owner => owner == name);
            var share = 100.0 * owned / ring.Owners.Count;
            terminal.Pretty.MarkupLine(
                $"{Mark(index[name])}  {Markup.Escape(name),-16} {owned,6} of {ring.Partitions} {share,5:0.0} %");
        }
    }

    private static string Mark(int owner) =>
        $"[{Colours[owner % Colours.Length].ToMarkup()}]{Letters[owner % Letters.Length]}[/]";
}

/// <summary>The optional zone and round-trip columns of a node table.</summary>
internal sealed class TopologyColumns
{
    private readonly bool _hasZones, _hasRoundTrips;

    private TopologyColumns(bool hasZones, bool hasRoundTrips) => (_hasZones, _hasRoundTrips) = (hasZones, hasRoundTrips);

    /// <summary>The column headings.</summary>
    public IEnumerable<string> Columns => Pick("zone", "round trip");

    /// <summary>Selects the columns for which some node has a value.</summary>
    /// <param name="nodes">The nodes.</param>
    /// <param name="always">Whether to include the zone column even if no node has a zone.</param>
    public static TopologyColumns Of(IReadOnlyList<(string Zone, double RoundTripMs)> nodes, bool always = false) =>
        new(always || nodes.Any(static node => node.Zone.Length > 0), nodes.Any(static node => node.RoundTripMs > 0));

    /// <summary>Returns a node's cells.</summary>
    public IEnumerable<string> Cells(string zone, double roundTripMs) =>
        Pick(Markup.Escape(zone), roundTripMs > 0 ? string.Create(CultureInfo.InvariantCulture, $"{roundTripMs:0} ms") : "near");

    private IEnumerable<string> Pick(string zone, string roundTrip)
    {
        if (_hasZones) yield return zone;
        if (_hasRoundTrips) yield return roundTrip;
    }
}
