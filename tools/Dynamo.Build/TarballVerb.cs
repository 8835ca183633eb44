namespace Dynamo.Build;

/// <summary><c>tarball</c>: publishes the node and the command, and packs them with all that an installation needs.</summary>
internal static class TarballVerb
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    /// <summary>Runs the verb.</summary>
    /// <returns>The exit code; 1 when something could not be built.</returns>
    public static int Run(string[] args)
    {
        var to = args switch
        {
            [] => Path.Combine(Repository.Root, "artifacts"),
            ["--to", { Length: > 0 } folder] => Path.GetFullPath(folder),
            _ => null,
        };
        if (to is null)
        {
            Console.Error.WriteLine("tarball takes nothing but --to FOLDER.");
            return 2;
        }

        Console.Error.WriteLine("Building ...");
        if (!TryMake(to, out var output))
        {
            Console.Error.WriteLine(output);
            return 1;
        }

        Console.WriteLine(output);
        return 0;
    }

    // The output is the archive's path, or the error message.
    private static bool TryMake(string to, out string output)
    {
        var programs = Directory.CreateTempSubdirectory("dynamo-tarball-").FullName;
        try
        {
            foreach (var project in (string[])["src/Dynamo.Node/Dynamo.Node.csproj", "src/Dynamo.Cli/Dynamo.Cli.csproj"])
            {
                // No app hosts: they are platform-specific, and one archive serves all architectures.
                var published = DotNet.Run(
                    Limit,
                    ["publish", Repository.At(project), "-c", Repository.Configuration, "-o", programs, "-p:UseAppHost=false", "-v:quiet", "-tl:off", "-nologo"]);
                if (published.Succeeded) continue;
                output = string.Join(Environment.NewLine, published.Errors());
                return false;
            }

            output = Tarball.Write(programs, Directory.CreateDirectory(to).FullName);
            return true;
        }
        finally
        {
            Directory.Delete(programs, recursive: true);
        }
    }
}
