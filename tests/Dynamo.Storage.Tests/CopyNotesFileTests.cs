namespace Dynamo.Storage.Tests;

/// <summary>The files in which a migration records its progress.</summary>
public class CopyNotesFileTests
{
    [Fact]
    public void A_notes_file_and_its_log_are_private()
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder.Path);
        using var notes = new CopyNotes(Path.Combine(folder.Path, "notes"));
        var files = Directory.GetFiles(folder.Path);
        Assert.Equal(["notes", "notes-wal"], files.Select(Path.GetFileName).Where(static f => f != "notes-shm").Order());
        foreach (var file in files)
            if (!OperatingSystem.IsWindows())
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public void Notes_in_memory_create_no_file()
    {
        using var notes = new CopyNotes(":memory:");
        Assert.False(File.Exists(":memory:"));
    }
}
