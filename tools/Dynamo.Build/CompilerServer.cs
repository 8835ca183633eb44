namespace Dynamo.Build;

/// <summary>A compiler server shared by the projects of one run, and shut down afterwards.</summary>
/// <remarks>
/// Starting a compiler per project takes over half of the build time. A unique pipe name isolates it from other builds.
/// </remarks>
internal sealed class CompilerServer : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private readonly string _pipe = $"dynamo-build-{Guid.NewGuid():N}";

    /// <summary>The build options that select this server. The first compilation starts it.</summary>
    public IReadOnlyList<string> Options => ["-p:UseSharedCompilation=true", $"-p:SharedCompilationId={_pipe}"];

    /// <summary>Shuts the server down. If that fails, it exits after ten idle minutes.</summary>
    public void Dispose()
    {
        var query = DotNet.Run(
            Limit, "msbuild", Repository.At("tools/Dynamo.Build/Dynamo.Build.csproj"), "-nologo", "-getProperty:RoslynTargetsPath");
        if (query.Succeeded)
            DotNet.Run(Limit, Path.Combine(query.Lines[^1].Trim(), "bincore", "VBCSCompiler.dll"), "-shutdown", $"-pipename:{_pipe}");
    }
}
