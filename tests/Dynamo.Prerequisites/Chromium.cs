namespace Dynamo.Prerequisites;

/// <summary>Finds the browser that the console's tests drive.</summary>
public static class Chromium
{
    private static readonly string[] Names =
        ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome", "microsoft-edge", "msedge"];

    /// <summary>The advice shown when no browser is found.</summary>
    public const string Advice = "no Chromium was found; install one, or set CHROMIUM to its path";

    /// <summary>
    /// Returns the executable set in CHROMIUM, else one on PATH, else one installed by Playwright, else null.
    /// </summary>
    public static string? Find() => Find(Environment.GetEnvironmentVariable, PlaywrightDirectory());

    /// <summary>Searches with the given environment and Playwright directory.</summary>
    public static string? Find(Func<string, string?> environment, string? playwrightDirectory)
    {
        // If CHROMIUM points to a missing file, do not silently fall back to another browser.
        if (environment("CHROMIUM") is { Length: > 0 } named) return File.Exists(named) ? named : null;
        var extensions = OperatingSystem.IsWindows() ? (string[])[".exe"] : [""];
        var folders = (environment("PATH") ?? "").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);
        var onPath =
            from name in Names
            from folder in folders
            from extension in extensions
            select Path.Combine(folder, name + extension);
        return onPath.Concat(Installed(playwrightDirectory)).FirstOrDefault(File.Exists);
    }

    private static IEnumerable<string> Installed(string? folder) => folder is null || !Directory.Exists(folder)
        ? []
        : from version in Directory.GetDirectories(folder, "chromium-*").OrderDescending(StringComparer.Ordinal)
          from program in (string[])
          [
              "chrome-linux/chrome", "chrome-linux64/chrome", "chrome-win/chrome.exe", "chrome-win64/chrome.exe",
              "chrome-mac/Chromium.app/Contents/MacOS/Chromium",
          ]
          select Path.Combine([version, .. program.Split('/')]);

    private static string? PlaywrightDirectory()
    {
        if (Environment.GetEnvironmentVariable("PLAYWRIGHT_BROWSERS_PATH") is { Length: > 0 } named) return named;
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        if (OperatingSystem.IsWindows())
            return Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData), "ms-playwright");
        return OperatingSystem.IsMacOS()
            ? Path.Combine(home, "Library", "Caches", "ms-playwright")
            : Path.Combine(home, ".cache", "ms-playwright");
    }
}
