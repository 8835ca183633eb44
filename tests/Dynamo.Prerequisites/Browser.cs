using Microsoft.Playwright;
using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A headless Chromium shared by all tests. Each test gets its own page and storage.</summary>
public sealed class Browser : IAsyncLifetime, IAsyncDisposable
{
    /// <summary>The name of the collection, whose tests run one after the other.</summary>
    public const string Collection = "browser";

    // In milliseconds; only a hung page reaches it.
    private const float TimeoutMs = 30_000;

    private IPlaywright? _playwright;
    private IBrowser? _browser;
    private string? _script;

    /// <summary>A command that wraps the browser, for example to run it in a network namespace; empty for none.</summary>
    public string Wrapper { get; init; } = "";

    public async Task InitializeAsync()
    {
        // Without a browser, every test in the collection is skipped.
        if (Chromium.Find() is not { } program) return;
        if (Wrapper.Length > 0) program = Wrapped(program);
        Environment.SetEnvironmentVariable("PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD", "1");
        Assertions.SetDefaultExpectTimeout(TimeoutMs);
        _playwright = await Playwright.CreateAsync();
        _browser = await _playwright.Chromium.LaunchAsync(new BrowserTypeLaunchOptions
        {
            ExecutablePath = program,
            Headless = true,
            Args =
            [
                "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
                "--disable-component-update", "--disable-sync",
            ],
        });
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.CloseAsync();
        _playwright?.Dispose();
        if (_script is not null) File.Delete(_script);
    }

    ValueTask IAsyncDisposable.DisposeAsync() => new(DisposeAsync());

    private string Wrapped(string program)
    {
        _script = Path.GetTempFileName();
        File.WriteAllText(_script, $"#!/bin/sh\nexec {Wrapper} '{program}' \"$@\"\n");
        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(_script, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return _script;
    }

    /// <summary>Opens a page that records script errors, blocked files and policy violations.</summary>
    public async Task<WatchedPage> Open(int width = 1280, int height = 900, ColorScheme scheme = ColorScheme.Light)
    {
        var context = await _browser!.NewContextAsync(new BrowserNewContextOptions
        {
            ViewportSize = new ViewportSize { Width = width, Height = height },
            ColorScheme = scheme,
            ReducedMotion = ReducedMotion.Reduce,
        });
        context.SetDefaultTimeout(TimeoutMs);
        return new WatchedPage(await context.NewPageAsync());
    }
}

/// <summary>A page and the errors that the browser reported for it.</summary>
public sealed class WatchedPage : IAsyncDisposable
{
    public WatchedPage(IPage page)
    {
        Page = page;
        page.PageError += (_, error) => Errors.Add(error);
        page.Console += (_, message) =>
        {
            // The browser also logs HTTP error statuses, which some tests provoke deliberately.
            if (message.Type == "error" && !message.Text.StartsWith("Failed to load resource", StringComparison.Ordinal))
                Errors.Add(message.Text);
        };
    }

    public IPage Page { get; }

    public List<string> Errors { get; } = [];

    /// <summary>Finds an element by its id.</summary>
    public ILocator this[string id] => Page.Locator("#" + id);

    /// <summary>Goes to a view of a node's console.</summary>
    public Task Go(string url, string view = "ring") => Page.GotoAsync($"{url}/#{view}");

    /// <summary>Saves a full-page screenshot if CONSOLE_SCREENSHOTS is set to a directory.</summary>
    public async Task Screenshot(string name)
    {
        if (Environment.GetEnvironmentVariable("CONSOLE_SCREENSHOTS") is not { Length: > 0 } folder) return;
        await Page.ScreenshotAsync(new PageScreenshotOptions { Path = Path.Combine(folder, name + ".png"), FullPage = true });
    }

    public async ValueTask DisposeAsync() => await Page.Context.CloseAsync();
}
