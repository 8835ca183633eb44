using System.Text;
using System.Text.Json.Nodes;
using System.Xml.Linq;

namespace Dynamo.Build;

/// <summary>The copyright and licence notices of the packages that a published program contains.</summary>
/// <remarks>
/// A program's <c>deps.json</c> lists exactly those packages, including the runtime packs of a self-contained one.
/// Many packages only link to their licence or omit their notice, so <c>Licences/LICENCE/PREFIX.txt</c> has the
/// upstream text for the packages with that licence and name prefix.
/// </remarks>
internal static class Notices
{
    public const string FileName = "THIRD-PARTY-NOTICES.txt";

    private static readonly string Rule = new('-', 80);

    private static readonly string Cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");

    public static bool IsManifest(string path) => path.EndsWith(".deps.json", StringComparison.Ordinal);

    /// <summary>Adds our licence and the notices to published programs, and returns the notices' path.</summary>
    public static string AddTo(string programs)
    {
        var manifests = Directory.GetFiles(programs).Where(IsManifest).Select(File.ReadAllText).ToList();
        if (manifests.Count == 0) throw new InvalidDataException($"{programs} has no published program.");
        File.Copy(Repository.At("LICENSE"), Path.Combine(programs, "LICENSE"), overwrite: true);
        var path = Path.Combine(programs, FileName);
        File.WriteAllBytes(path, Of(manifests.Select(static json => JsonNode.Parse(json)!)));
        return path;
    }

    /// <summary>Returns the notices for the contents of <c>deps.json</c> files.</summary>
    /// <exception cref="InvalidDataException">There is no licence text for a package.</exception>
    public static byte[] Of(IEnumerable<JsonNode> manifests)
    {
        var packages = from manifest in manifests
                       from library in manifest["libraries"]!.AsObject()
                       where $"{library.Value!["type"]}" is "package" or "runtimepack"
                       select library.Key.Replace("runtimepack.", "", StringComparison.Ordinal);
        List<string> sections = ["Dynamo.Akka includes these packages. The licence texts follow the list."];

        // Many packages have the same files, so each text appears once.
        OrderedDictionary<string, List<string>> texts = [];
        foreach (var package in packages.Distinct().Order(StringComparer.OrdinalIgnoreCase))
        {
            var folder = Path.Combine(Cache, package.ToLowerInvariant());
            var (entry, licence) = Describe(package, folder);
            sections.Add(entry);
            foreach (var text in TextsOf(package, licence, folder).Select(File.ReadAllText).Distinct())
                if (!texts.TryAdd(text, [package])) texts[text].Add(package);
        }

        sections.AddRange(texts.Select(static text => $"{Rule}\n{string.Join('\n', text.Value)}\n{Rule}\n{text.Key}"));
        return Encoding.UTF8.GetBytes(string.Join("\n\n", sections));
    }

    /// <summary>Returns the paths of a package's licence texts and notices.</summary>
    /// <exception cref="InvalidDataException">There is no licence text.</exception>
    public static List<string> TextsOf(string package, string licence, string folder)
    {
        var (own, kept) = (FilesNamed("*LICENSE*"), Repository.At($"tools/Dynamo.Build/Licences/{licence}"));
        var name = package.Split('/')[0];
        if (own.Count == 0 && Directory.Exists(kept))
        {
            own.AddRange(Directory.GetFiles(kept).Where(file =>
                $"{name}.".StartsWith($"{Path.GetFileNameWithoutExtension(file)}.", StringComparison.Ordinal)));
        }

        if (licence.Split(" OR ").Contains("Apache-2.0")) own.Add(Repository.At("LICENSE"));
        return own.Count > 0 ? [.. own, .. FilesNamed("*NOTICE*")] : throw new InvalidDataException(
            $"The package {package} has no licence text. Save its upstream text as {Path.Combine(kept, name)}.txt.");

        List<string> FilesNamed(string pattern) =>
        [
            .. Directory.GetFiles(folder, pattern, new EnumerationOptions { MatchCasing = MatchCasing.CaseInsensitive })
                .Order(StringComparer.Ordinal),
        ];
    }

    private static (string Entry, string Licence) Describe(string package, string folder)
    {
        var fields = XDocument.Load(Directory.GetFiles(folder, "*.nuspec").Single()).Descendants()
            .ToLookup(static element => element.Name.LocalName, static element => element.Value.Trim());
        var licence = fields["license"].FirstOrDefault("other");
        var copyright = fields["copyright"].FirstOrDefault() ?? $"Authors: {fields["authors"].First()}";
        return ($"{package}\n  {copyright}\n  Licence: {licence}", licence);
    }
}
