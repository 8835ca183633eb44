using Dynamo.Embedded;
using Microsoft.Playwright;

namespace Dynamo.Console.Tests;

/// <summary>The base class of tests that drive the console in the shared browser tab.</summary>
[Collection(Browser.Collection)]
public abstract class BrowserTest(ConsoleFixture fixture) : IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => fixture.Reset();

    /// <summary>
    /// Returns the shared cluster. Use keys that no other test uses. A test that injects faults, commits changes or
    /// asserts on a node's totals needs its own cluster from <see cref="World.Start"/>.
    /// </summary>
    protected Task<EmbeddedCluster> SharedCluster() => fixture.Cluster();

    /// <summary>Returns the shared tab, blank and with the given size and color scheme.</summary>
    protected async Task<WatchedPage> Open(int width = 1280, int height = 900, ColorScheme scheme = ColorScheme.Light)
    {
        var page = await fixture.Page();
        await page.Page.SetViewportSizeAsync(width, height);
        await page.Page.EmulateMediaAsync(new() { ColorScheme = scheme });
        return page;
    }

    /// <summary>Clicks a button that needs a confirmation, and confirms.</summary>
    protected static async Task Confirm(ILocator button)
    {
        await button.ClickAsync();
        await button.ClickAsync();
    }

    /// <summary>Opens a tab in a new browser context, with the real poll interval. The caller disposes it.</summary>
    protected Task<WatchedPage> OpenIsolated() => fixture.Browser.Open();
}
