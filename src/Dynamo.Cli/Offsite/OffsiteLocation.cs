using System.CommandLine;
using Dynamo.DynamoDb;
using Dynamo.Platform;

namespace Dynamo.Cli.Offsite;

/// <summary>A command's direct access to off-site storage, with the S3 settings of its environment.</summary>
internal sealed class OffsiteLocation : IDisposable
{
    private readonly ObjectStorage _storage;
    private readonly KeyFile? _keys;

    public OffsiteLocation(Terminal terminal, string text, string? keyFile)
    {
        var location = Parse(text);
        var s3 = S3Settings.FromEnvironment(terminal.Variable, out var error);
        if (location.Bucket is not null && s3 is null) throw UsageError(error!);
        _keys = KeyFile.Read(keyFile ?? terminal.Variable("DYNAMO_OFFSITE_KEY_FILE"));
        _storage = new ObjectStorage(s3, Time);
        Store = _storage.Open(location);

        // The nodes own the directory of their timeline, and must be able to read and delete what root adds to it.
        if (Store is DirectoryStore directory) directory.InheritsOwner = Environment.IsPrivilegedProcess;
    }

    public IObjectStore Store { get; }

    public static Option<string?> KeyFileOption() => Valued<string?>(
        "--offsite-key-file", "FILE",
        "The key file of encrypted off-site backups. The default is DYNAMO_OFFSITE_KEY_FILE.");

    public static ObjectLocation Parse(string text) => ObjectLocation.Parse(text) ?? throw UsageError(
        $"'{text}' is not a location. Use s3://BUCKET/PREFIX, or the absolute path of a directory.");

    /// <summary>Opens a timeline, or for null the only one.</summary>
    public async Task<Timeline> Open(string? id, CancellationToken cancel) =>
        await Timeline.Open(Store, await Timeline.Choose(Store, id, cancel), _keys, cancel);

    public void Dispose() => _storage.Dispose();
}
