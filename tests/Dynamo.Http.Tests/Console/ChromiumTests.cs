using Dynamo.Prerequisites;

namespace Dynamo.Console.Tests;

/// <summary>The search order for the browser that the console tests use.</summary>
public sealed class ChromiumTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("dynamo-chromium-").FullName;

    private static string Ending => OperatingSystem.IsWindows() ? ".exe" : "";

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void The_CHROMIUM_variable_takes_precedence_and_has_no_fallback()
    {
        var named = Make("named/mine");
        var onPath = Make("bin/chromium" + Ending);
        Assert.Equal(named, Find(named, Folder(onPath)));
        Assert.Null(Find(Path.Combine(_root, "not-there"), Folder(onPath)));
    }

    [Fact]
    public void A_browser_on_PATH_is_preferred_to_one_installed_by_Playwright()
    {
        var installed = Make("playwright/chromium-1200/chrome-linux/chrome");
        Assert.Equal(installed, Find(null, Path.Combine(_root, "empty")));
        var newer = Make("playwright/chromium-1234/chrome-linux64/chrome");
        Assert.Equal(newer, Find(null, ""));
        var onPath = Make("bin/google-chrome" + Ending);
        Assert.Equal(onPath, Find(null, Folder(onPath)));
    }

    [Fact]
    public void Find_returns_null_when_no_browser_is_installed() => Assert.Null(Find(null, _root));

    private static string Folder(string file) => Path.GetDirectoryName(file)!;

    private string? Find(string? named, string path) => Chromium.Find(
        name => name switch { "CHROMIUM" => named, "PATH" => path, _ => null }, Path.Combine(_root, "playwright"));

    private string Make(string relative)
    {
        var path = Path.Combine([_root, .. relative.Split('/')]);
        Directory.CreateDirectory(Folder(path));
        File.WriteAllText(path, "");
        return path;
    }
}
