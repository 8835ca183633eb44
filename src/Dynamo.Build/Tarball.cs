using System.Formats.Tar;
using System.IO.Compression;
using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;

namespace Dynamo.Build;

/// <summary>Everything but .NET itself that a machine needs to run a node, in one file.</summary>
/// <remarks>
/// <code>
///   dynamo-0.4.0/
///     INSTALL.md      the page docs/operations/install.md
///     bin/            dynamo and dynamo-node, which look for this machine's .NET
///     lib/            both programs
///     config/         examples, the systemd unit, rules for alerts, and reference.conf with every setting
///     docs/
/// </code>
/// </remarks>
internal static partial class Tarball
{
    private const UnixFileMode Readable = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.OtherRead;
    private const UnixFileMode Executable = Readable | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>The folder that everything in it lies in, and the file's name without its endings.</summary>
    public static string Name { get; } =
        $"dynamo-{typeof(Tarball).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion}";

    /// <summary>Writes it; its path.</summary>
    /// <param name="programs">The folder that node and command were published to.</param>
    /// <param name="to">The folder to write it to, which is there.</param>
    public static string Write(string programs, string to)
    {
        SortedDictionary<string, (byte[] Bytes, UnixFileMode Mode)> files = new(StringComparer.Ordinal)
        {
            ["INSTALL.md"] = (Encoding.UTF8.GetBytes(InstallPage()), Readable),
            ["LICENSE"] = (File.ReadAllBytes(Repository.At("LICENSE")), Readable),
            ["bin/dynamo"] = (Encoding.UTF8.GetBytes(Launcher("dynamo.dll")), Executable),
            ["bin/dynamo-node"] = (Encoding.UTF8.GetBytes(Launcher("Dynamo.Node.dll")), Executable),
            ["config/reference.conf"] = (File.ReadAllBytes(Repository.At("src/Dynamo.Actors/reference.conf")), Readable),
        };
        AddFolder("lib", programs);
        AddFolder("config", Repository.At("config"));
        AddFolder("docs", Repository.At("docs"));
        var path = Path.Combine(to, Name + ".tar.gz");
        using var packed = new GZipStream(File.Create(path), CompressionLevel.Optimal);
        using var tar = new TarWriter(packed, TarEntryFormat.Pax);
        // Folders too, or they would have the permissions that whoever unpacks gives to new ones.
        foreach (var folder in files.Keys.SelectMany(Above).Distinct().Order(StringComparer.Ordinal))
            tar.WriteEntry(new PaxTarEntry(TarEntryType.Directory, $"{Name}/{folder}") { Mode = Executable });
        foreach (var (name, (bytes, mode)) in files)
            tar.WriteEntry(new PaxTarEntry(TarEntryType.RegularFile, $"{Name}/{name}") { Mode = mode, DataStream = new MemoryStream(bytes) });
        return path;

        void AddFolder(string name, string folder)
        {
            foreach (var file in Directory.EnumerateFiles(folder, "*", SearchOption.AllDirectories))
            {
                var inside = $"{name}/{Path.GetRelativePath(folder, file).Replace('\\', '/')}";
                if (!LeftOut().IsMatch(inside)) files.Add(inside, (File.ReadAllBytes(file), Readable));
            }
        }
    }

    // "", "docs/" and "docs/design/" of "docs/design/http.md".
    private static IEnumerable<string> Above(string file) =>
        Enumerable.Range(0, file.Length).Where(at => file[at] == '/').Select(at => file[..(at + 1)]).Prepend("");

    // INSTALL.md is at the root of the tarball, so its relative links need the page's original directory as a prefix.
    private static string InstallPage() => LocalLink()
        .Replace(File.ReadAllText(Repository.At("docs/operations/install.md")), "](docs/operations/")
        .Replace("](docs/operations/../", "](docs/", StringComparison.Ordinal);

    private static string Launcher(string program) => $"""
        #!/bin/sh
        # Starts {program} of this folder's lib with this machine's .NET: that of DOTNET_ROOT, that on the path, or that in a usual place.
        lib=$(dirname "$(readlink -f "$0")")/../lib
        for dotnet in "$DOTNET_ROOT/dotnet" "$(command -v dotnet)" /usr/lib/dotnet/dotnet /usr/share/dotnet/dotnet /usr/lib64/dotnet/dotnet; do
          if [ -x "$dotnet" ]; then
            # What this program starts in turn runs with the same.
            export DOTNET_HOST_PATH="$dotnet"
            exec "$dotnet" "$lib/{program}" "$@"
          fi
        done
        echo "There is no .NET here: install the ASP.NET Core runtime 10 (aspnetcore-runtime-10.0), or say in DOTNET_ROOT where it is." >&2
        exit 1

        """.ReplaceLineEndings("\n");

    [GeneratedRegex(@"\]\((?![a-z]+:|#)")]
    private static partial Regex LocalLink();

    // What is for whoever builds and not for whoever runs, and native libraries of other systems.
    [GeneratedRegex(@"^(config/(Dockerfile|healthcheck\.sh)|lib/.*\.xml|lib/runtimes/(?!linux|unix).*)$")]
    private static partial Regex LeftOut();
}
