using System.Text;
using Dynamo.Core;
using Dynamo.Embedded;
using Microsoft.Playwright;

namespace Dynamo.Console.Tests;

/// <summary>A real cluster in this process, each node with its console on a free port.</summary>
internal static class World
{
    public const int Partitions = 64;

    public static EmbeddedOptions Options { get; } = new() { Partitions = Partitions, HttpPort = 0 };

    /// <summary>Short intervals, so that faults are detected and changes settle quickly.</summary>
    public static NodeSettings FastSettings { get; } = NodeSettings.Standard with
    {
        PingEvery = TimeSpan.FromMilliseconds(200),
        GossipEvery = TimeSpan.FromMilliseconds(200),
        SyncPause = TimeSpan.FromMilliseconds(1),
    };

    /// <summary>Starts a cluster for one test.</summary>
    public static Task<EmbeddedCluster> Start(int nodes = 3) =>
        EmbeddedCluster.StartAsync(Options with { Nodes = nodes, Settings = FastSettings });

    /// <summary>Puts a string without a context.</summary>
    public static async Task Put(EmbeddedMember at, string bucket, string key, string text)
    {
        var outcome = await at.Put(bucket, key, text);
        Assert.True(outcome.IsSuccess, outcome.Sentence);
    }

    /// <summary>Returns the sorted values in a node's local store for a key; tombstones are "†".</summary>
    public static async Task<string[]> LocalValues(EmbeddedMember member, string bucket, string key)
    {
        var local = await member.Port.Local(Key.Of(bucket, key));
        return local?.Record is not { } record ? [] :
        [
            .. record.Siblings.Select(static s => s.Value is { } value ? Encoding.UTF8.GetString(value.Body.Span) : "†")
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>The row of a node in the table of nodes.</summary>
    public static ILocator Row(WatchedPage page, string node) => page.Page.Locator($"#nodes tr[data-key='{node}']");

    /// <summary>Looks a key up by the form.</summary>
    public static async Task LookUp(WatchedPage page, string bucket, string key)
    {
        await page["bucket"].FillAsync(bucket);
        await page["key"].FillAsync(key);
        await page.Page.GetByRole(AriaRole.Button, new() { Name = "Look up" }).ClickAsync();
    }
}
