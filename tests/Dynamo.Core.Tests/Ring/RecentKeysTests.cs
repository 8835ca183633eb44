using System.Security.Cryptography;
using System.Text;

namespace Dynamo.Core.Tests;

/// <summary>The cache of recent keys avoids rehashing and has no other visible effect.</summary>
public class RecentKeysTests
{
    private const int Names = 40_000;

    [Fact]
    public void A_key_is_cached_on_its_second_use()
    {
        var recent = new RecentKeys();
        Assert.Null(Find(recent, "carts", "alice", out var hash));
        Assert.NotNull(recent.Add(Key.Of("carts", "alice"), hash));
        Assert.Null(Find(recent, "carts", "alice", out hash));
        var kept = Key.Of("carts", "alice");
        Assert.Same(kept, recent.Add(kept, hash));
        Assert.Same(kept, Find(recent, "carts", "alice", out _));
        Assert.Null(Find(recent, "cart", "salice", out _));
        Assert.Null(Find(recent, "carts", "alic", out _));
    }

    [Fact]
    public void Names_of_more_than_64_bytes_are_not_cached()
    {
        foreach (var (length, isKept) in new[] { (64, true), (65, false) })
        {
            var recent = new RecentKeys();
            var key = Key.Of("carts", new string('x', length));
            for (var i = 0; i < 2; i++)
            {
                Find(recent, key.Bucket, key.NameText, out var hash);
                recent.Add(key, hash);
            }

            Assert.Equal(isKept, Find(recent, key.Bucket, key.NameText, out _) is not null);
        }
    }

    // Two threads use more keys than there are slots, with the same names in three buckets. Each key is used three
    // times in a row, so the third use is a hit unless the other thread has just evicted it.
    [Fact]
    public async Task Concurrent_lookups_always_return_the_requested_key()
    {
        var found = 0;
        var recent = new RecentKeys();
        await Task.WhenAll(Enumerable.Range(0, 2).Select(worker => Task.Run(() =>
        {
            for (var i = 0; i < Names; i++)
                foreach (var bucket in new[] { "a", "ab", "b" })
                    for (var time = 0; time < 3; time++)
                    {
                        var name = $"b{(i * 7 + worker) % Names}";
                        if (Find(recent, bucket, name, out var hash) is { } known) Interlocked.Increment(ref found);
                        else known = recent.Add(Key.Of(bucket, name), hash);
                        Assert.True(known.Bucket == bucket && known.NameText == name, $"Asked for {bucket}/{name}, got {known}.");
                    }
        })));
        Assert.True(found > Names, $"Only {found} keys were found again.");
    }

    [Fact]
    public void A_cached_key_has_the_correct_position()
    {
        for (var round = 0; round < 3; round++)
            for (var i = 0; i < 2_000; i++)
            {
                byte[] bytes = [1, (byte)'q', .. Encoding.UTF8.GetBytes($"k{i}")];
#pragma warning disable CA5351 // MD5 spreads keys over the ring, as in the paper.
                Assert.Equal(Convert.ToHexStringLower(MD5.HashData(bytes)), Key.Of("q", $"k{i}").Position.ToString());
#pragma warning restore CA5351
            }
    }

    private static Key? Find(RecentKeys recent, string bucket, string name, out ulong hash) =>
        recent.Find(Encoding.UTF8.GetBytes(bucket), Encoding.UTF8.GetBytes(name), out hash);
}
