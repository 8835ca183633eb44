using System.Text.Json;
using Dynamo.Core;
using Dynamo.DynamoDb;
using Dynamo.Storage;

namespace Dynamo.Cli.Copy.Tables;

/// <summary>The part of a table in which a verification has found no difference.</summary>
/// <param name="Began">The time at which the verification began.</param>
/// <param name="Position">The position of the source's scan; null at its end.</param>
/// <param name="Items">The number of items up to there.</param>
internal sealed record VerifiedPart(DateTimeOffset Began, string? Position, long Items);

/// <summary>The file from which <c>--verify --resume</c> continues.</summary>
/// <remarks>It is separate from the checkpoint, which a copy that follows a stream keeps locked.</remarks>
internal sealed class VerifyProgress(CopyNotes notes, string path) : IDisposable
{
    private const string Infix = ".verify-";
    private const int IdLength = 8;

    /// <summary>Returns the path of a comparison's file, beside the checkpoint.</summary>
    public static string PathOf(string checkpoint, string id) => checkpoint + Infix + id[..IdLength];

    /// <summary>Removes the progress of every comparison beside a checkpoint, which a copy makes obsolete.</summary>
    public static void Discard(string checkpoint, CopyReport report)
    {
        var prefix = Path.GetFullPath(checkpoint + Infix);
        try
        {
            foreach (var file in Directory.GetFiles(Path.GetDirectoryName(prefix)!, Path.GetFileName(prefix) + "*"))
            {
                if (file.Length == prefix.Length + IdLength && file[^IdLength..].All(char.IsAsciiHexDigit))
                    new EncryptedFiles(file).Delete();
            }
        }
        catch (Exception error) when (error is StorageOpenException or IOException or UnauthorizedAccessException)
        {
            report.Warn($"Do not use --resume in the next verification. {error.Message}");
        }
    }

    /// <summary>Opens the file; returns null, after a warning, if a new one cannot be created.</summary>
    /// <exception cref="StorageOpenException">The file to resume from cannot be used.</exception>
    public static VerifyProgress? Open(string path, string? keyFile, bool resumes, CopyReport report)
    {
        try
        {
            if (!resumes) new EncryptedFiles(path).Delete();
            return new VerifyProgress(new CopyNotes(path, keyFile), path);
        }
        catch (Exception error) when (!resumes
            && error is StorageOpenException or IOException or UnauthorizedAccessException)
        {
            report.Warn($"This verification cannot be resumed. {error.Message}");
            return null;
        }
    }

    /// <summary>Returns the verified part of a table, or null if there is none.</summary>
    /// <exception cref="CommandFailure">The source's table has been replaced since.</exception>
    public VerifiedPart? Load(TableDefinition table, TableDefinition copy)
    {
        if (notes.GetSetting($"source {copy.Id}") is { } earlier && earlier != table.Id)
            throw UsageError("The source's table has been replaced. Omit --resume.");
        notes.Keep($"source {copy.Id}", table.Id);
        return JsonSerializer.Deserialize<VerifiedPart?>(notes.GetSetting(copy.Id) ?? "null");
    }

    /// <summary>Extends the verified part of a table by some keys.</summary>
    public void Save(TableDefinition copy, List<Key> keys, VerifiedPart part)
    {
        notes.Keep(1, keys.Select(static key => (key, "", ItemCopier.NoVersion)));
        notes.Keep(copy.Id, JsonSerializer.Serialize(part));
    }

    /// <summary>Returns whether a key has been verified.</summary>
    public bool Contains(Key key) => !notes.Find([key])[0].Versions.IsEmpty;

    /// <summary>Whether the verification has reached its end, so that disposing removes the file.</summary>
    public bool IsFinished { get; set; }

    public void Dispose()
    {
        notes.Dispose();
        if (IsFinished) new EncryptedFiles(path).Delete();
    }
}
