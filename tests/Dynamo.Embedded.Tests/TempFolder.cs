namespace Dynamo.Embedded.Tests;

/// <summary>A temporary directory that is deleted on disposal.</summary>
public sealed class TempFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("dynamo-embedded-").FullName;

    public void Dispose() => Directory.Delete(Path, recursive: true);
}
