using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Akka.Configuration;

namespace Dynamo.Actors.Tests;

/// <summary>Every setting that the documentation mentions exists in reference.conf.</summary>
public sealed class DocumentedSettingsTests
{
    private static readonly Config Known = ConfigurationFactory.ParseString(NodeConfig.Reference);

    [Fact]
    public void Every_documented_setting_exists()
    {
        var root = Path.Combine(Here(), "..", "..");
        string[] files =
        [
            Path.Combine(root, "README.md"), Path.Combine(root, "ARCHITECTURE.md"), Path.Combine(root, "config", "prometheus-alerts.yml"),
            .. Directory.GetFiles(Path.Combine(root, "docs"), "*.md", SearchOption.AllDirectories),
        ];
        var groups = string.Join('|', Known.GetConfig("dynamo").AsEnumerable().Select(static group => group.Key));
        // Matches full paths anywhere (dynamo.http.port) and short paths in backticks (`http.port`).
        var setting = new Regex($@"(?<![\w./-])dynamo\.((?:{groups})(?:\.[a-z][a-z-]*)+)(?![\w/(])|`((?:{groups})(?:\.[a-z][a-z-]*)+)(?=[`= ])");
        var named = files.SelectMany(file => setting.Matches(File.ReadAllText(file))
            .Select(m => (File: Path.GetFileName(file), Setting: "dynamo." + m.Groups[1].Value + m.Groups[2].Value))).Distinct().ToList();
        Assert.True(named.Count > 40, $"only {named.Count} settings were found");
        Assert.All(named, static n => Assert.True(Known.HasPath(n.Setting) || IsFile(n.Setting), $"{n.File} names {n.Setting}, which is not a setting"));
    }

    // node.log, cluster.json and storage.error are file names that look like settings.
    private static bool IsFile(string name) => name[(name.LastIndexOf('.') + 1)..] is "conf" or "db" or "json" or "log" or "error";

    private static string Here([CallerFilePath] string here = "") => Path.GetDirectoryName(here)!;
}
