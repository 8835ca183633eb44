using System.Globalization;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>The objects that one cluster has stored off-site. See docs/design/offsite-backups.md.</summary>
/// <remarks>Names are relative to the timeline. It is thread-safe, and every failure is an I/O exception.</remarks>
internal sealed class Timeline(IObjectStore store, string id, TimelineKey? key, CancellationToken cancel)
{
    /// <summary>The uncompressed size from which no more data is added to an object.</summary>
    public const int ObjectBytes = 4 << 20;

    private const int Format = 1, Attempts = 3;
    private const string Markers = "timelines/", Retained = "retained/", Receipt = "receipt";

    public string Id => id;

    public bool IsEncrypted => key is not null;

    /// <summary>Returns the ids of the timelines in a location.</summary>
    public static ValueTask<List<string>> ListIds(IObjectStore store, CancellationToken cancel) =>
        store.List(Markers, cancel).Select(static found => found.Key[Markers.Length..]).Where(IsId).ToListAsync(cancel);

    /// <summary>Returns the requested id, or that of the location's only timeline.</summary>
    public static async Task<string> Choose(IObjectStore store, string? requested, CancellationToken cancel) =>
        (requested is null ? await ListIds(store, cancel) : [requested]) switch
        {
            [var only] => IsId(only) ? only : throw new OffsiteException("A timeline's id has 16 hexadecimal digits."),
            [] => throw new OffsiteException($"There are no backups: {store.Location}/{Markers} is empty."),
            var all => throw new OffsiteException(
                $"{store.Location} has the timelines {string.Join(", ", all)}. Choose one with --timeline."),
        };

    /// <summary>Stores a new timeline and returns its id, which is a hash of its random marker.</summary>
    public static async Task<string> Create(IObjectStore store, KeyFile? keys, CancellationToken cancel)
    {
        var marker = TableCodec.Serialize(new Marker(Format, TableRuntime.NewId(), keys is not null));
        var id = HashOf(marker)[..16];
        if (keys is not null) await TimelineKey.Generate().Store(store, id, keys, cancel);
        await store.Put(Markers + id, marker, cancel);
        return id;
    }

    public static async Task<Timeline> Open(IObjectStore store, string id, KeyFile? keys, CancellationToken cancel)
    {
        var bytes = await store.Get(Markers + id, cancel);
        if (bytes is null || HashOf(bytes)[..16] != id) throw new DamagedObjectException(store, Markers + id, bytes);
        var marker = TableCodec.Deserialize<Marker>(Encoding.UTF8.GetString(bytes));
        if (marker.Format != Format)
            throw new OffsiteException($"The timeline {id} has format {marker.Format}, which needs a later version.");
        var key = marker.Encrypted ? await TimelineKey.Read(store, id, keys, cancel) : null;
        return new Timeline(store, id, key, cancel);
    }

    /// <summary>Returns the start of the names of objects that are deleted together.</summary>
    public static string GroupOf(long round, string kind) => $"data/{round:D10}-{kind}-";

    /// <summary>Lets the newest key of a key file open the timeline.</summary>
    public Task AddKey(KeyFile keys) => key!.Store(store, id, keys, cancel);

    /// <summary>Compresses, encrypts and stores an object. Returns its name: a prefix and its hash.</summary>
    public async Task<string> Put(string prefix, ReadOnlyMemory<byte> content)
    {
        using var packed = new MemoryStream();
        using (var zip = new BrotliStream(packed, CompressionLevel.Fastest)) zip.Write(content.Span);
        var bytes = key?.Seal(packed.ToArray()) ?? packed.ToArray();
        var name = prefix + HashOf(bytes);
        await Retry(() => store.Put($"{id}/{name}", bytes, cancel));
        return name;
    }

    /// <exception cref="DamagedObjectException">The object is missing, or does not match its name.</exception>
    public async Task<byte[]> Get(string name)
    {
        byte[]? bytes = null;
        await Retry(async () => bytes = await store.Get($"{id}/{name}", cancel));

        // An unmounted volume looks empty, which is no reason to give up a restore or a base.
        if (bytes is null && await store.Get(Markers + id, cancel) is null)
            throw new ObjectStoreException(ObjectFault.Unavailable, $"{store.Location} has lost the timeline {id}.");
        if (bytes is null || !name.EndsWith(HashOf(bytes), StringComparison.Ordinal)
            || (key is null ? bytes : key.Open(bytes)) is not { } packed) throw Damaged(name, bytes);
        using var content = new MemoryStream();
        using (var zip = new BrotliStream(new MemoryStream(packed), CompressionMode.Decompress)) zip.CopyTo(content);
        return content.ToArray();
    }

    /// <inheritdoc cref="Get"/>
    public async Task<T> GetJson<T>(string name) =>
        TableCodec.Deserialize<T>(Encoding.UTF8.GetString(await Get(name)));

    public IAsyncEnumerable<string> List(string prefix) =>
        store.List($"{id}/{prefix}", cancel).Select(found => found.Key[(id.Length + 1)..]);

    public Task Delete(string name) => store.Delete($"{id}/{name}", cancel);

    /// <summary>Deletes the timeline. The marker goes last, so that an interrupted deletion remains listed.</summary>
    public async Task DeleteAll()
    {
        await foreach (var name in List("")) await Delete(name);
        await store.Delete(Markers + id, cancel);
    }

    /// <summary>Returns the commits of one round, or all that are retained, oldest first.</summary>
    public async Task<List<OffsiteCommit>> ListCommits(long? round = null)
    {
        var commits = await List(OffsiteCommit.PrefixOf(round)).Select(OffsiteCommit.Parse).OfType<OffsiteCommit>()
            .ToListAsync(cancel);
        var first = round ?? await ReadFirstRound();
        return commits.FindAll(commit => commit.Round >= first);
    }

    /// <summary>Returns the error if a round's commit was uploaded but is missing, or null.</summary>
    public async Task<string?> FindLostCommit(long round) =>
        await List(GroupOf(round, Receipt)).Concat(List(GroupOf(round + 1, "manifest"))).AnyAsync(cancel)
        && await ListCommits(round) is []
            ? Damaged(OffsiteCommit.PrefixOf(round) + "-*", null).Message
            : null;

    /// <summary>Returns the first round whose commit has not expired.</summary>
    public async Task<long> ReadFirstRound() => await List(Retained)
        .Select(static name => long.TryParse(name[Retained.Length..], CultureInfo.InvariantCulture, out var n) ? n : 1)
        .Append(1).MaxAsync(cancellationToken: cancel);

    /// <summary>Deletes the commits before a round. One that a paused node uploads again is ignored.</summary>
    public async Task ExpireCommitsBefore(long round)
    {
        await PutEmpty($"{Retained}{round:D10}");
        await foreach (var name in List(OffsiteCommit.PrefixOf(null)).Concat(List(Retained)))
            if (string.CompareOrdinal(name.Split('/')[1], $"{round:D10}") < 0) await Delete(name);
    }

    public async Task PutCommit(OffsiteCommit commit)
    {
        await store.Put($"{id}/{commit.Name()}", Encoding.ASCII.GetBytes(commit.Name()), cancel);
        await PutEmpty(GroupOf(commit.Round, Receipt) + commit.Hash);
    }

    /// <summary>Stores an object that only has a name.</summary>
    public Task PutEmpty(string name) => Retry(() => store.Put($"{id}/{name}", default, cancel));

    /// <inheritdoc cref="Get"/>
    public async Task CheckCommit(OffsiteCommit commit)
    {
        var bytes = await store.Get($"{id}/{commit.Name()}", cancel);
        if (!Ascii.Equals(bytes, commit.Name())) throw Damaged(commit.Name(), bytes);
    }

    /// <summary>Returns the error for an object with the wrong content, or for null a missing one.</summary>
    public DamagedObjectException Damaged(string name, byte[]? content) => new(store, $"{id}/{name}", content);

    // One stalled transfer must not end the work on thousands of objects.
    private static async Task Retry(Func<Task> transfer, int attempts = Attempts)
    {
        try
        {
            await transfer();
        }
        catch (ObjectStoreException error) when (error.Fault == ObjectFault.Unavailable && attempts > 1)
        {
            await Retry(transfer, attempts - 1);
        }
    }

    private static bool IsId(string text) => text.Length == 16 && text.All(char.IsAsciiHexDigitLower);

    private static string HashOf(byte[] bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes));

    private sealed record Marker(int Format, string Nonce, bool Encrypted);
}

/// <summary>A failure of off-site backups that a retry does not fix.</summary>
internal class OffsiteException(string message) : IOException(message);

/// <summary>The report of an object that has the wrong content, or for null is missing.</summary>
internal sealed class DamagedObjectException(IObjectStore store, string key, byte[]? content) : OffsiteException(
    $"The object {store.Location}/{key} is {(content is null ? "missing" : "truncated or altered")}.");
