using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>Flipped bits, and files that are not a valid store.</summary>
public sealed class SqliteDamageTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_flipped_bit_in_a_value_is_detected_never_served_and_repaired_by_a_put()
    {
        Fill(engine => engine.Store(Put(KeyOf(1), Stored(1, "one")), Put(KeyOf(2), Stored(2, "needle-2")),
            Put(KeyOf(3), Stored(3, "three")), Put(KeyOf(2), Stored(9), P1)));
        Flip("needle-2");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(new StoreRead(StoreReadStatus.Corrupt), engine.Read(P0, KeyOf(2)));
        Assert.Equal("one", TextOf(engine.Read(P0, KeyOf(1))));
        Assert.Equal([KeyOf(1), KeyOf(3)], engine.Scan(P0, null, 9).Select(x => x.Key));
        // A short page signals the end of a scan, so a corrupt record must not shorten the page.
        Assert.Equal(2, engine.Scan(P0, null, 2).Count);
        Assert.Equal([P0, P1], engine.Partitions());
        engine.Store(Put(KeyOf(2), Stored(4, "mended")));
        Assert.Equal("mended", TextOf(engine.Read(P0, KeyOf(2))));
        Assert.Equal(4, engine.Counts().Records);
    }

    [Fact]
    public void A_partition_with_only_corrupt_records_is_still_listed()
    {
        Fill(engine => engine.Store(Put(KeyOf(2), Stored(2, "needle-2"), P7)));
        Flip("needle-2");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal([P7], engine.Partitions());
        Assert.Empty(engine.Scan(P7, null, 9));
    }

    [Fact]
    public void A_corrupt_CRDT_row_is_reported_in_its_position()
    {
        var (cart, map) = (Key.OfData(TypedBucket.Default, "carts", "alice"), DataPath.Root(DataKind.Map));
        var milk = cart.At(map.Field(DataKind.Register, "milk"u8));
        var soap = cart.At(map.Field(DataKind.Register, "soap"u8));
        var wine = cart.At(map.Field(DataKind.Register, "wine"u8));
        var foreign = Key.OfData(TypedBucket.Default, "carts", "bob").At(map.Field(DataKind.Register, "beer"u8));
        Fill(engine => engine.Store(Put(milk, Stored(1, "one")), Put(soap, Stored(2, "needle-2")), Put(foreign, Stored(3, "needle-3"))));
        Flip("needle-2");
        Flip("needle-3");
        using var engine = SqliteEngine.Open(_folder.Options);
        engine.Store(Put(wine, Stored(4, "four")));
        Assert.Equal([(milk, true), (soap, false), (wine, true)], engine.RowsOf(P0, cart).Select(static row => (row.Key, row.Record is not null)));
    }

    [Fact]
    public void The_checksum_covers_every_column_of_a_row()
    {
        Fill(engine => engine.Store(Put(KeyOf(1), Stored(1, "text", floor: 3))));
        foreach (var column in new[] { "deleted", "sum", "generation", "floor", "body" })
        {
            var damage = column == "body" ? "x'0011'" : $"{column} + 1";
            Sql($"UPDATE record SET {column} = {damage}");
            using (var engine = SqliteEngine.Open(_folder.Options))
            {
                Assert.Equal(StoreReadStatus.Corrupt, engine.Read(P0, KeyOf(1)).Status);
                engine.Store(Put(KeyOf(1), Stored(1, "text", floor: 3)));
            }
        }

        Sql("UPDATE record SET p = 1");
        using var moved = SqliteEngine.Open(_folder.Options);
        Assert.Equal(StoreReadStatus.Corrupt, moved.Read(P1, KeyOf(1)).Status);
    }

    [Fact]
    public void A_corrupt_hint_is_skipped_and_no_longer_counted()
    {
        Fill(engine => engine.Store(
            Put(HintOf(Ann, KeyOf(1), 1)), Put(HintOf(Ann, KeyOf(2), 2)), Put(HintOf(Bob, KeyOf(1), 3))));
        Sql("UPDATE hint SET floor = floor + 1 WHERE stamp <> 2");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Equal(2, engine.HintCount(Ann));
        Assert.Equal([HintOf(Ann, KeyOf(2), 2)], engine.ScanHints(Ann, null, 9));
        Assert.Null(engine.ReadHint(Bob, KeyOf(1)));
        engine.Store();
        Assert.Equal(1, engine.HintCount(Ann));
        Assert.Equal([Ann], engine.HintOwners());
    }

    [Fact]
    public void A_damaged_lease_reads_as_none()
    {
        Fill(engine => engine.Store(new StoreChange.PutLease(P0, new GenerationLease(1, 1000))));
        Sql("UPDATE lease SET upto = 2000");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Null(engine.Lease(P0));
    }

    [Fact]
    public void A_corrupt_metadata_entry_prevents_the_store_from_opening()
    {
        Fill(engine => engine.Store(new StoreChange.PutMetadata("founding", new byte[] { 1, 2 })));
        Sql("UPDATE cell SET bytes = x'0103'");
        AssertOpenFails($"{_folder.Database} is damaged: the metadata entry 'founding' fails its checksum. {StoreSalvage.AdviceFor(_folder.Database)}");
    }

    [Theory]
    [InlineData("accepts/0")]
    [InlineData("clean-stop/0")]
    [InlineData("compared/0/accounts")]
    public void A_corrupt_entry_that_only_saves_work_fails_only_its_own_read(string name)
    {
        Fill(engine => engine.Store(new StoreChange.PutMetadata(name, new byte[] { 1, 2 })));
        Sql("UPDATE cell SET bytes = x'0103'");
        using var engine = SqliteEngine.Open(_folder.Options);
        Assert.Throws<StoreFailedException>(() => engine.MetadataEntry(name));
    }

    [Fact]
    public void A_corrupt_page_fails_reads_with_a_status_instead_of_an_exception()
    {
        FillManyPages();
        using (var file = File.OpenWrite(_folder.Database))
        {
            // Skip the schema and root pages, and overwrite the leaf pages of the record table.
            file.Position = 12 * 4096;
            while (file.Position < file.Length) file.Write(new byte[4096].Select((_, i) => (byte)(i * 31)).ToArray());
        }

        using var engine = SqliteEngine.Open(_folder.Options);
        var reads = Enumerable.Range(0, 400).Select(i => engine.Read(P0, KeyOf(i))).ToList();
        Assert.Contains(reads, r => r.Status == StoreReadStatus.Failed);
        Assert.DoesNotContain(reads, r => r.Status == StoreReadStatus.Found && r.Stored!.Record.BodyBytes != 500);
        Assert.StartsWith($"{_folder.Database} is damaged: ", engine.Error);
        Assert.Throws<StoreFailedException>(() => engine.Scan(P0, null, 1000));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(5000)]
    [InlineData(100_000)]
    public void A_file_that_is_not_a_database_is_rejected(int length)
    {
        File.WriteAllBytes(_folder.Database, [.. Enumerable.Range(0, length).Select(i => (byte)(i * 7 + 1))]);
        AssertOpenFails($"{_folder.Database} is not a database, or its beginning is damaged.");
    }

    [Fact]
    public void A_truncated_database_is_rejected_or_reported_as_damaged()
    {
        FillManyPages();
        using (var file = File.OpenWrite(_folder.Database)) file.SetLength(file.Length / 2 / 4096 * 4096);
        SqliteEngine engine;
        try
        {
            engine = SqliteEngine.Open(_folder.Options);
        }
        catch (StorageOpenException e)
        {
            Assert.StartsWith($"{_folder.Database} is damaged: ", e.Message);
            return;
        }

        using (engine)
        {
            Assert.Contains(Enumerable.Range(0, 400), i => engine.Read(P0, KeyOf(i)).Status == StoreReadStatus.Failed);
            Assert.NotNull(engine.Error);
        }
    }

    [Fact]
    public void Another_programs_database_is_rejected()
    {
        Sql("CREATE TABLE their (own INTEGER)");
        AssertOpenFails($"{_folder.Database} is an SQLite database, but not a Dynamo store.");
    }

    [Fact]
    public void A_newer_format_is_rejected()
    {
        Fill(_ => { });
        Sql("PRAGMA user_version = 99");
        AssertOpenFails(
            $"{_folder.Database} was written by a newer Dynamo: its format is 99, and this version supports up to 15.");
    }

    [Fact]
    public void A_data_directory_that_is_a_file_is_rejected()
    {
        var file = Path.Combine(_folder.Path, "file");
        File.WriteAllText(file, "");
        var error = Assert.Throws<StorageOpenException>(() => SqliteEngine.Open(new SqliteOptions { Folder = file }));
        Assert.StartsWith($"The data folder {file} cannot be ", error.Message);
    }

    [Fact]
    public void A_database_path_that_is_a_directory_is_rejected()
    {
        Directory.CreateDirectory(_folder.Database);
        Assert.StartsWith($"{_folder.Database} cannot be opened: ",
            Assert.Throws<StorageOpenException>(() => SqliteEngine.Open(_folder.Options)).Message);
    }

    [Fact]
    public void A_directory_whose_lock_file_cannot_be_written_is_rejected()
    {
        // Opening a directory as a file is denied on every system, even to root.
        Directory.CreateDirectory(Path.Combine(_folder.Path, "lock"));
        var error = Assert.Throws<StorageOpenException>(() => SqliteEngine.Open(_folder.Options));
        Assert.StartsWith($"The data folder {_folder.Path} cannot be written: ", error.Message);
        Assert.False(error.IsDirectoryInUse);
    }

    [Fact]
    public void A_second_engine_on_the_directory_is_rejected_until_the_first_is_closed()
    {
        using (SqliteEngine.Open(_folder.Options))
            AssertOpenFails($"The data folder {_folder.Path} is in use by another node process.");
        SqliteEngine.Open(_folder.Options).Dispose();
    }

    [Fact]
    public void All_out_of_range_options_are_reported()
    {
        var options = new SqliteOptions { Folder = " ", MaxBatch = 0, CacheBytes = 1 };
        Assert.Equal(3, options.Check().Count);
        Assert.Throws<ArgumentException>(() => SqliteEngine.Open(options));
    }

    private void FillManyPages() => Fill(static engine =>
        engine.Store([.. Enumerable.Range(0, 400).Select(static i => Put(KeyOf(i), StoredBytes(1, new byte[500])))]));

    private void Fill(Action<SqliteEngine> fill)
    {
        using var engine = SqliteEngine.Open(_folder.Options);
        fill(engine);
    }

    private void AssertOpenFails(string expected) =>
        Assert.Equal(expected, Assert.Throws<StorageOpenException>(() => SqliteEngine.Open(_folder.Options)).Message);

    private void Sql(string sql)
    {
        using var connection = new Connection(_folder.Database, _folder.Options, readOnly: false);
        connection.Execute(sql);
    }

    private void Flip(string needle)
    {
        var bytes = File.ReadAllBytes(_folder.Database);
        var at = bytes.AsSpan().IndexOf(System.Text.Encoding.UTF8.GetBytes(needle));
        Assert.True(at > 0);
        bytes[at + 3] ^= 0x10;
        File.WriteAllBytes(_folder.Database, bytes);
    }
}
