using Dynamo.Core;
using SQLitePCL;

namespace Dynamo.Storage;

/// <summary>An error returned by SQLite. Callers translate it before it reaches users.</summary>
internal sealed class SqliteFailure(int code, string text) : Exception($"{text} (SQLite {code})")
{
    /// <summary>The primary result code, without the extended bits.</summary>
    public int Primary => code & 0xFF;

    /// <summary>Whether the file is corrupt, so that retrying cannot help.</summary>
    public bool IsCorruption => Primary is raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB;

    /// <summary>Whether the connection should be reopened before the next attempt.</summary>
    public bool NeedsNewConnection => IsCorruption
        || Primary is raw.SQLITE_IOERR or raw.SQLITE_CANTOPEN or raw.SQLITE_READONLY or raw.SQLITE_MISUSE;

    /// <summary>Returns an error message for the operator.</summary>
    public string Describe(string path) => Primary switch
    {
        raw.SQLITE_FULL => $"The disk that holds {path} is full.",
        raw.SQLITE_READONLY => $"{path} is read-only. {AccessAdvice(path)}",
        raw.SQLITE_BUSY or raw.SQLITE_LOCKED => $"{path} is locked by another program.",
        raw.SQLITE_IOERR => $"I/O error on the disk that holds {path}: {Message}.",
        raw.SQLITE_CORRUPT => $"{path} is damaged: {Message}.",
        raw.SQLITE_NOTADB => $"{path} is not a database, or its beginning is damaged.",
        raw.SQLITE_CANTOPEN => $"{path} cannot be opened: {Message}.",
        raw.SQLITE_PERM or raw.SQLITE_AUTH => $"This process does not have permission to use {path}. {AccessAdvice(path)}",
        raw.SQLITE_NOMEM => "SQLite ran out of memory.",
        _ => $"An SQLite operation on {path} failed: {Message}.",
    };

    // SQLite also creates files next to the database, so the directory matters as much as the file.
    private static string AccessAdvice(string path)
    {
        var (user, directory) = (Environment.UserName, Path.GetDirectoryName(Path.GetFullPath(path))!);
        var advice = $"The user {user} needs write access to {directory} and its files, on a writable file system.";
        return OperatingSystem.IsWindows() || user.Length == 0 ? advice
            : $"{advice} If another user owns them, run as root: "
                + $"chown -R {TerminalText.ShellWord(user)} {TerminalText.ShellWord(directory)}";
    }
}
