using Dynamo.Core;
using Microsoft.Data.Sqlite;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The files of an encrypted store, its keys and their rotation.</summary>
public sealed class EncryptedStoreTests : EncryptionFixture
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_files_reveal_their_content_only_without_encryption(bool isEncrypted)
    {
        var options = isEncrypted ? Encrypted : Data.Options with { FlushAfterIdle = TimeSpan.FromDays(1) };
        using var engine = SqliteEngine.Open(options);
        Fill(engine);
        using var crashed = Data.AfterCrashOf(engine);
        engine.Dispose();

        Assert.Equal(
            isEncrypted ? [] : ["store.db-redo0", "store.db-wal"], Revealing(crashed.Path).Except(["store.db"]));
        Assert.Equal(isEncrypted ? [] : ["store.db"], Revealing(Data.Path));
        AssertWhole(options with { Folder = crashed.Path });
        AssertWhole(options);
    }

    [Fact]
    public void A_missing_or_wrong_key_is_named_and_changes_nothing()
    {
        using var engine = SqliteEngine.Open(Encrypted);
        Fill(engine);
        using var crashed = Data.AfterCrashOf(engine);
        var before = Snapshot(crashed.Path);
        var other = KeyFile.NewKey();
        using var wrong = new KeyFile(other);

        Assert.Contains($"encrypted with key {KeyFile.IdOf(FirstKey)}, but no key file is configured",
            ErrorOf(crashed.Options));
        Assert.Contains(
            $"key {KeyFile.IdOf(FirstKey)}, which is not in {wrong.Path}. That file has the keys {KeyFile.IdOf(other)}.",
            ErrorOf(crashed.Options with { EncryptionKeyFile = wrong.Path }));
        Assert.Contains("cannot be read", ErrorOf(crashed.Options with { EncryptionKeyFile = wrong.Path + "2" }));
        Assert.Equal(before, Snapshot(crashed.Path));
    }

    [Fact]
    public void A_program_without_encryption_rejects_the_store_and_changes_nothing()
    {
        using var engine = SqliteEngine.Open(Encrypted);
        Fill(engine);
        using var crashed = Data.AfterCrashOf(engine);
        var before = Snapshot(crashed.Path);

        // This is how earlier releases start.
        Assert.True(Assert.Throws<SqliteFailure>(() =>
        {
            using var connection = new Connection(crashed.Database, crashed.Options, readOnly: false);
            Schema.Begin(connection, crashed.Database);
        }).IsCorruption);
        Assert.Equal(before, Snapshot(crashed.Path));
    }

    [Theory]
    [InlineData("", "contains no key")]
    [InlineData("# comment\nabc123", "64 hexadecimal digits in line 2")]
    [InlineData("0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdeg", "64 hexadecimal digits in line 1")]
    public void An_invalid_key_file_is_rejected_without_quoting_it(string content, string error)
    {
        Keys.Write(content);
        Assert.Contains(error, ErrorOf(Encrypted));
        Assert.DoesNotContain("abc", ErrorOf(Encrypted).Replace(Keys.Path, ""));
        Assert.Empty(FilesIn(Data.Path));
    }

    [Theory]
    [InlineData("key removed", "does not hold its wrapped data key")]
    [InlineData("key emptied", "does not hold its wrapped data key")]
    [InlineData("key altered", "its wrapped data key is damaged")]
    [InlineData("database removed", "store.db.enc is missing")]
    public void A_store_that_lacks_one_of_its_two_files_does_not_start_empty(string damage, string error)
    {
        Create(Encrypted);
        var wrapped = Files.ReadKey()!;
        if (damage == "key removed") File.Delete(Files.Path);
        else if (damage == "key emptied") File.WriteAllText(Files.Path, "");
        else if (damage == "key altered")
            (wrapped with { Hex = string.Concat(wrapped.Hex.Reverse()) }).Write(Files.Path);
        else File.Delete(Files.Encrypted);
        var before = Snapshot(Data.Path);

        Assert.Contains(error, ErrorOf(Encrypted));
        Assert.Contains("encrypted", ErrorOf(Data.Options));
        Assert.Equal(before, Snapshot(Data.Path));
    }

    [Fact]
    public void A_deleted_store_starts_empty_with_a_new_data_key()
    {
        Create(Encrypted);
        var first = Files.Unlock(OperatorKeys.Read(Keys.Path))!.PageKey;
        SqliteEngine.Delete(Data.Path);
        Assert.Equal(["lock"], FilesIn(Data.Path));

        using var engine = SqliteEngine.Open(Encrypted);
        Assert.Equal(0, engine.Counts().Records);
        Assert.NotEqual(first, Files.Unlock(OperatorKeys.Read(Keys.Path))!.PageKey);
    }

    [Fact]
    public async Task A_new_key_rewraps_the_data_key_of_a_running_store_without_rewriting_data()
    {
        Create(Encrypted);
        var next = KeyFile.NewKey();
        using (var engine = SqliteEngine.Open(Encrypted))
        {
            using var before = Data.AfterCrashOf(engine);
            Keys.Write("not a key");
            await Eventually("the invalid file is reported", () => Events.Any(static e => e.IsWarning));
            Assert.Equal(KeyFile.IdOf(FirstKey), engine.EncryptionKeyId);

            Keys.Write(next, FirstKey);
            await Eventually("the key is rewrapped", () => engine.EncryptionKeyId == KeyFile.IdOf(next));
            using var after = Data.AfterCrashOf(engine);
            Assert.Equal(["store.db"],
                Snapshot(after.Path).Except(Snapshot(before.Path)).Select(static f => f.Split(' ')[0]));
            AssertWhole(engine);
            // A crash before the rename leaves the old form, which the same key file opens.
            File.WriteAllText(before.Database + ".new", "encryption=1\nkey-");
            AssertWhole(Encrypted with { Folder = before.Path });
            Assert.Equal(KeyFile.IdOf(next), WrappedKey.Read(before.Database)!.KeyId);
        }

        Keys.Write(next);
        AssertWhole(Encrypted);
        Keys.Write(FirstKey);
        Assert.Contains($"encrypted with key {KeyFile.IdOf(next)}", ErrorOf(Encrypted));
    }

    [Fact]
    public async Task A_failed_rewrap_keeps_reporting_the_old_key_and_is_retried()
    {
        using var engine = SqliteEngine.Open(Encrypted);
        var next = KeyFile.NewKey();
        var obstacle = Directory.CreateDirectory(Files.Path + ".new");
        Keys.Write(next, FirstKey);
        await Eventually("the failure is reported", () =>
            Events.Any(static e => e.Message.Contains("cannot be rewrapped")));
        Assert.Equal(KeyFile.IdOf(FirstKey), engine.EncryptionKeyId);

        obstacle.Delete();
        await Eventually("the key is rewrapped", () => engine.EncryptionKeyId == KeyFile.IdOf(next));
    }

    [Fact]
    public void Every_altered_page_and_header_byte_is_detected()
    {
        Create(Encrypted);
        var key = Files.Unlock(OperatorKeys.Read(Keys.Path));
        CompactedStore.Write(Data.Path, Keys.Path);
        var whole = File.ReadAllBytes(Files.Encrypted);
        var random = new Prng(1);
        var offsets =
            Enumerable.Range(0, whole.Length / 4096).Select(page => (page * 4096) + 24 + random.Below(4096 - 24));
        foreach (var offset in Enumerable.Range(0, 32).Concat(offsets))
        {
            File.WriteAllBytes(Files.Encrypted, whole);
            FileDamage.FlipBit(Files.Encrypted, offset, offset == 20 ? 6 : random.Below(8));
            Assert.True(IsDamaged(), $"A flipped bit at {offset} was not detected.");
        }

        File.WriteAllBytes(Files.Encrypted, whole);
        Assert.False(IsDamaged());

        bool IsDamaged()
        {
            try
            {
                using var database = Connection.Open(Files.Encrypted, key, readOnly: true);
                return database.FindDamagedPage() is not null;
            }
            catch (SqliteFailure failure)
            {
                return failure.IsCorruption;
            }
        }
    }

    [Fact]
    public void An_altered_page_fails_its_reads_and_a_salvage_keeps_all_other_records()
    {
        Create(Encrypted);
        // The large value was written first, and its overflow pages follow the roots of the tables.
        FileDamage.FlipBit(Files.Encrypted, (22 * 4096) + 100, bit: 0);
        using (var engine = SqliteEngine.Open(Encrypted))
        {
            Assert.Equal(StoreReadStatus.Failed, engine.Read(P0, MarkedKey(0)).Status);
            Assert.Contains("store.db.enc is damaged", engine.Error);
            Assert.Equal(MarkedRecord(1), engine.Read(P0, MarkedKey(1)).Stored);
        }

        Assert.Contains("no key file is configured", ErrorOf(() => StoreSalvage.Run(Data.Path, keepsAll: true)));
        var report = StoreSalvage.Run(Data.Path, keepsAll: true, Keys.Path)!;

        Assert.Equal(299, report.RecordsKept);
        Assert.Empty(Revealing(Data.Path));
        Assert.NotNull(EncryptedFiles.In(report.DamagedFiles).Unlock(OperatorKeys.Read(Keys.Path)));
        using var salvaged = SqliteEngine.Open(Encrypted);
        Assert.Equal(Enumerable.Range(1, 299).Select(MarkedRecord),
            salvaged.Scan(P0, null, 1000).Select(static row => row.Stored));
    }

    [Fact]
    public void A_redo_frame_with_a_valid_checksum_is_rejected_if_it_was_altered_or_moved()
    {
        var cipher = KeyFile.SharedDataKey.CipherOf(salt: 1);
        var payload = Payload();
        Assert.Equal(Stored(1), Assert.Single(RedoFrame.Decode(payload, cipher, offset: 64)!).Row.Stored());
        Assert.Null(RedoFrame.Decode(payload, cipher, offset: 0));
        Assert.Null(RedoFrame.Decode(payload, KeyFile.SharedDataKey.CipherOf(salt: 2), offset: 64));
        for (var at = 0; at < payload.Length; at++)
        {
            payload[at] ^= 1;
            Assert.Null(RedoFrame.Decode(payload, cipher, offset: 64));
            payload[at] ^= 1;
        }

        // A restored directory may write the same salt and offset again.
        cipher = KeyFile.SharedDataKey.CipherOf(salt: 1);
        var nonces = Enumerable.Range(0, 200).Select(_ => Payload()).Append(payload)
            .Select(static bytes => Convert.ToHexString(bytes, 0, AesMessage.NonceBytes));
        Assert.Equal(201, nonces.Distinct().Count());

        byte[] Payload()
        {
            var frame = new RedoFrame();
            frame.Clear(cipher);
            frame.Add(new RecordRow(P0, KeyOf(1)), PackedRow.Of(Stored(1), RowKind.Plain));
            return frame.Encode(salt: 1, offset: 64)[RedoFrame.HeaderBytes..].ToArray();
        }
    }

    [Fact]
    public void A_logged_record_that_is_altered_while_the_store_runs_reads_as_corrupt()
    {
        using var engine = SqliteEngine.Open(Encrypted with { RowCacheBytes = 0 });
        engine.Store(Put(KeyOf(1), Stored(1)), Put(KeyOf(2), Stored(2)));
        using (var log = new RedoFile(Files.Encrypted, 0))
            log.Write("altered"u8, RedoFrame.HeaderBytes + AesMessage.NonceBytes);

        Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, KeyOf(1)).Status);
        Assert.Equal(Stored(2), engine.Read(P0, KeyOf(2)).Stored);
    }

    [Fact]
    public void Encrypted_and_plaintext_stores_and_Microsoft_Data_Sqlite_work_in_one_process()
    {
        using var other = new TempFolder();
        using var encrypted = SqliteEngine.Open(Encrypted);
        using var plain = SqliteEngine.Open(other.Options);
        using var application = new SqliteConnection($"Data Source={Path.Combine(other.Path, "app.db")};Pooling=false");
        application.Open();
        using var command = application.CreateCommand();
        command.CommandText = "CREATE TABLE t (x); INSERT INTO t VALUES (7); SELECT x FROM t";

        Fill(encrypted);
        Assert.Equal(7L, command.ExecuteScalar());
        Fill(plain);

        AssertWhole(encrypted);
        AssertWhole(plain);
        command.CommandText = "SELECT sqlite3mc_version()";
        Assert.Contains("no such function", Assert.Throws<SqliteException>(command.ExecuteScalar).Message);
    }
}
