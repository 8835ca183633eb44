using Dynamo.Platform;
using Dynamo.Prerequisites;

namespace Dynamo.DynamoDb.Tests;

/// <summary>A directory and a real S3 server behave alike.</summary>
public sealed class ObjectStoreTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("dynamo-objects-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task A_directory_stores_objects_and_keeps_nothing_after_their_deletion()
    {
        await CheckContract(new DirectoryStore(_root, "team/"));
        Assert.Empty(Directory.GetFileSystemEntries(_root));
    }

    [Fact]
    public async Task A_missing_directory_is_an_error_and_is_not_created()
    {
        await CheckFailure(new DirectoryStore(Path.Combine(_root, "unmounted")), ObjectFault.NoSuchBucket, "unmounted");
        Assert.Empty(Directory.GetFileSystemEntries(_root));
    }

    [UnixFact]
    public async Task A_link_is_neither_followed_nor_skipped()
    {
        var store = new DirectoryStore(_root);
        await store.Put("other/b", new byte[1], default);
        Directory.CreateSymbolicLink(Path.Combine(_root, "a"), "other");
        await CheckFailure(store, ObjectFault.Rejected, "symbolic link");
        await CheckFailure(store, ObjectFault.Rejected, "symbolic link", "a");
    }

    [S3ServerFact]
    [Trait("Speed", "Slow")]
    public async Task An_S3_server_stores_objects_and_its_errors_name_the_wrong_setting()
    {
        using var server = await S3Server.StartAsync("backups");
        var settings = S3Settings.FromEnvironment(server.Variables.GetValueOrDefault, out _)!;
        using var storage = new ObjectStorage(settings, TimeProvider.System);
        await storage.Open(new("backups", "team2")).Put("other", new byte[1], default);
        await CheckContract(storage.Open(new("backups", "team")));

        await CheckFailure(storage.Open(new("bakups", "")), ObjectFault.NoSuchBucket, "The bucket bakups");
        using var wrongId = new ObjectStorage(settings with { KeyId = "unknown" }, TimeProvider.System);
        await CheckFailure(wrongId.Open(new("backups", "")), ObjectFault.AccessDenied, "DYNAMO_S3_ACCESS_KEY_ID");
        using var wrongSecret = new ObjectStorage(settings with { Secret = () => "wrong" }, TimeProvider.System);
        await CheckFailure(wrongSecret.Open(new("backups", "")), ObjectFault.AccessDenied, "DYNAMO_S3_SECRET");
    }

    private static async Task CheckContract(IObjectStore store)
    {
        Assert.Empty(await Keys(""));
        Assert.Null(await store.Get("a/b", default));
        string[] keys = ["a-b", "a/%2e%2e/ü +?#", "a/b", "a0"];
        foreach (var key in keys) await store.Put(key, default, default);
        Assert.Equal(keys, await Keys("a"));
        Assert.Equal(keys[1..3], await Keys("a/"));
        Assert.Equal("a", await store.ListDirectories(default).SingleAsync());
        Assert.Empty((await store.Get(keys[1], default))!);

        var content = new byte[8 << 20];
        new Random(1).NextBytes(content);
        await store.Put("a/b", content, default);
        var stored = await store.Get("a/b", default);
        Assert.True(content.AsSpan().SequenceEqual(stored));
        var listed = await store.List("a/b", default).SingleAsync();
        Assert.Equal(content[5..12], await store.GetRange(listed, 5, 7, default));
        await store.Put("a/b", content.AsMemory(1, 20), default);
        Assert.Equal(content[1..21], await store.Get("a/b", default));
        var changed = await Assert.ThrowsAsync<ObjectStoreException>(() => store.GetRange(listed, 5, 7, default));
        Assert.Equal(ObjectFault.Changed, changed.Fault);

        foreach (var invalid in (string[])["../x", "a//b", "/a", "a\\b", "a/.."])
            await CheckFailure(store, ObjectFault.Rejected, "The key", invalid);
        foreach (var key in keys.Concat(keys)) await store.Delete(key, default);
        Assert.Empty(await Keys(""));

        Task<string[]> Keys(string prefix) => store.List(prefix, default).Select(o => o.Key).ToArrayAsync().AsTask();
    }

    private static async Task CheckFailure(IObjectStore store, ObjectFault fault, string text, string key = "a/b")
    {
        Func<Task>[] operations =
        [
            () => store.Put(key, new byte[8 << 20], default),
            () => store.Get(key, default),
            () => store.List(key, default).ToListAsync().AsTask(),
            () => store.Delete(key, default),
        ];
        foreach (var operation in operations)
        {
            var error = await Assert.ThrowsAsync<ObjectStoreException>(operation);
            Assert.True(error.Fault == fault && error.Message.Contains(text, StringComparison.Ordinal), error.Message);
        }
    }
}
