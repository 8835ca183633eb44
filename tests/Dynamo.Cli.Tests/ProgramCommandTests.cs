namespace Dynamo.Cli.Tests;

public sealed class ProgramCommandTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dynamo-program-");

    private string Assembly => Path.Combine(_directory.FullName, "Dynamo.Node.dll");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public void A_portable_assembly_is_started_by_the_dotnet_host()
    {
        var command = ProgramCommand.Of(Assembly);

        Assert.Equal("dotnet", Path.GetFileNameWithoutExtension(command.Executable));
        Assert.Equal([Assembly], command.Arguments);
    }

    [Fact]
    public void A_self_contained_assembly_is_started_by_its_own_executable()
    {
        File.WriteAllBytes(Path.Combine(_directory.FullName, "System.Private.CoreLib.dll"), []);

        var command = ProgramCommand.Of(Assembly);

        var name = OperatingSystem.IsWindows() ? "Dynamo.Node.exe" : "Dynamo.Node";
        Assert.Equal(Path.Combine(_directory.FullName, name), command.Executable);
        Assert.Empty(command.Arguments);
    }
}
