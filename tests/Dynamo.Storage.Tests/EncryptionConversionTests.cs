using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;

namespace Dynamo.Storage.Tests;

/// <summary>Turning encryption on and off.</summary>
public sealed class EncryptionConversionTests : EncryptionFixture
{
    [Fact]
    public void A_crashed_store_is_encrypted_whole_and_decrypted_only_on_request()
    {
        using var source = new TempFolder();
        using (var engine = SqliteEngine.Open(source.Options))
        {
            Fill(engine);
            using var crashed = source.AfterCrashOf(engine);
            crashed.CopyStoreTo(Data);
        }

        File.WriteAllText(Files.Path + ".compact", Marker);
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(Path.Combine(Data.Path, "salvage.part")).FullName, "x"), Marker);
        Directory.CreateDirectory(Path.Combine(Data.Path, "damaged-1"));

        AssertWhole(Encrypted);
        Assert.Equal(["lock", "store.db", "store.db.enc"], FilesIn(Data.Path));
        Assert.Empty(Revealing(Data.Path));
        Assert.Contains("damaged-1 still holds unencrypted data", Assert.Single(Events, static e => e.IsWarning).Message);
        Assert.Contains("dynamo decrypt", ErrorOf(Data.Options));

        Assert.True(StoreEncryption.Decrypt(Data.Path, Keys.Path));
        Assert.False(StoreEncryption.Decrypt(Data.Path, Keys.Path));
        Assert.Equal(["lock", "store.db"], FilesIn(Data.Path));
        using var plain = SqliteEngine.Open(Data.Options);
        AssertWhole(plain);
        Assert.Equal(new GenerationLease(7, 1000), plain.Lease(Samples.P1));
    }

    [Fact]
    public void A_conversion_without_enough_space_keeps_the_store()
    {
        Create(Data.Options);
        Assert.Contains("needs 1 MiB of temporary space", ErrorOf(Encrypted with { FreeBytes = static _ => 1000 }));
        Assert.Equal(["lock", "store.db"], FilesIn(Data.Path));
        AssertWhole(Data.Options);

        AssertWhole(Encrypted);
        Assert.Contains("temporary space", ErrorOf(() => StoreEncryption.Decrypt(Data.Path, Keys.Path, static _ => 1000)));
        Assert.Equal(["lock", "store.db", "store.db.enc"], FilesIn(Data.Path));
        AssertWhole(Encrypted);
    }

    // Each case lists the files that a crash between two steps of a conversion leaves, with their content.
    [Theory]
    [InlineData("store.db=plain store.db.pending.new=torn")]
    [InlineData("store.db=plain store.db.pending=key")]
    [InlineData("store.db=plain store.db.pending=key store.db.enc=torn")]
    [InlineData("store.db=plain store.db.pending=key store.db.enc=cipher")]
    [InlineData("store.db=key store.db.enc=cipher store.db.pending=key")]
    [InlineData("store.db=key store.db.enc=cipher store.db.pending=key store.db.plain=torn")]
    [InlineData("store.db=key store.db.enc=cipher store.db.pending=key store.db.plain=plain")]
    public void A_conversion_that_crashed_can_be_continued_in_either_direction(string files)
    {
        Create(Data.Options);
        var content = new Dictionary<string, byte[]> { ["plain"] = File.ReadAllBytes(Files.Path) };
        AssertWhole(Encrypted);
        content["key"] = File.ReadAllBytes(Files.Path);
        content["cipher"] = File.ReadAllBytes(Files.Encrypted);
        content["torn"] = content["cipher"][..10_000];
        using TempFolder on = new(), off = new();
        foreach (var file in files.Split(' ').Select(static file => file.Split('=')))
            foreach (var folder in (string[])[on.Path, off.Path]) File.WriteAllBytes(Path.Combine(folder, file[0]), content[file[1]]);

        AssertWhole(Encrypted with { Folder = on.Path });
        Assert.Equal(["lock", "store.db", "store.db.enc"], FilesIn(on.Path));
        StoreEncryption.Decrypt(off.Path, Keys.Path);
        AssertWhole(off.Options);
        Assert.DoesNotContain("store.db.enc", FilesIn(off.Path));
    }

    [Fact]
    public void An_encrypted_database_beside_an_unrelated_plaintext_one_is_never_deleted()
    {
        using var other = new TempFolder();
        SqliteEngine.Open(other.Options).Dispose();
        Create(Encrypted);
        File.Copy(other.Database, Files.Path, overwrite: true);
        var before = Snapshot(Data.Path);

        Assert.Contains("does not hold its wrapped data key", ErrorOf(Encrypted));
        Assert.Contains("does not hold its wrapped data key", ErrorOf(Data.Options));
        Assert.Equal(before, Snapshot(Data.Path));
    }

    [Fact]
    public void A_corrupt_record_stays_corrupt_and_does_not_stop_the_conversion()
    {
        using (var engine = SqliteEngine.Open(Data.Options))
            engine.Store(Put(Samples.KeyOf(1), Samples.Stored(1, "rotten")), Put(Samples.KeyOf(2), Samples.Stored(2)));
        FileDamage.FlipBit(Files.Path, "rotten");

        using var encrypted = SqliteEngine.Open(Encrypted);
        Assert.Equal(StoreReadStatus.Corrupt, encrypted.Read(Samples.P0, Samples.KeyOf(1)).Status);
        Assert.Equal(Samples.Stored(2), encrypted.Read(Samples.P0, Samples.KeyOf(2)).Stored);
    }

    [Fact]
    public void A_running_store_and_an_empty_directory_are_not_converted()
    {
        Assert.Contains("holds no store", ErrorOf(() => StoreEncryption.Encrypt(Data.Path, Keys.Path, Events.Enqueue)));
        using var engine = SqliteEngine.Open(Encrypted);
        Assert.Contains("in use", ErrorOf(() => StoreEncryption.Decrypt(Data.Path, Keys.Path)));
        Assert.Contains("in use", ErrorOf(() => StoreEncryption.Encrypt(Data.Path, Keys.Path, Events.Enqueue)));
    }

    [Fact]
    public async Task An_akka_persistence_store_is_converted_directly_into_an_encrypted_one()
    {
        using var journal = new PersistenceFixture();
        using (var engine = journal.Open()) Fill(engine);
        var storage = journal.Options.Storage with { EncryptionKeyFile = Keys.Path };

        await PersistenceStartup.ConvertToSqlite(journal.Options with { Storage = storage });

        Assert.NotNull(EncryptedFiles.In(journal.Folder).ReadKey());
        Assert.Empty(Revealing(journal.Folder));
        Assert.Contains("dynamo decrypt", ErrorOf(() => journal.Open()));
        AssertWhole(storage);
    }
}
