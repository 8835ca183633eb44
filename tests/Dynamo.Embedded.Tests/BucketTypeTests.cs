using System.Text;
using Dynamo.Core;

namespace Dynamo.Embedded.Tests;

/// <summary>Bucket types with on-disk storage, over HTTP and across a restart.</summary>
public class BucketTypeTests
{
    [Fact]
    public async Task A_bucket_type_is_created_once_and_survives_a_restart_with_its_data()
    {
        using var folder = new TempFolder();
        var options = new EmbeddedOptions { Nodes = 3, HttpPort = 0, DataFolder = folder.Path };
        var key = Key.Of("sessions", "web", "4711");
        using var http = new HttpClient();
        await using (var cluster = await EmbeddedCluster.StartAsync(options))
        {
            await cluster.CreateBucketType("sessions", new BucketProperties { NVal = 2 });
            Assert.IsType<Stored>(await cluster["node2"].Put(key, "signed in"));
            Assert.IsType<Stored>(await cluster["node3"].Put("web", "4711", "another"));
            Assert.IsType<Stored>(await cluster["node1"].Increment(Key.Of("sessions", "visits", "home")));
            var twice = await Assert.ThrowsAsync<ArgumentException>(() => cluster.CreateBucketType("sessions"));
            Assert.StartsWith("sessions is already an active bucket type.", twice.Message, StringComparison.Ordinal);
        }

        await using (var cluster = await EmbeddedCluster.StartAsync(options))
        {
            foreach (var node in cluster.Nodes)
            {
                Assert.Equal("signed in", Text(await node.Get(key)));
                Assert.Equal("signed in", await http.GetStringAsync(new Uri($"{node.Url}/types/sessions/buckets/web/keys/4711")));
                Assert.Equal("another", await http.GetStringAsync(new Uri($"{node.Url}/buckets/web/keys/4711")));
                Assert.Equal("{\"buckets\":[\"web\"]}", await http.GetStringAsync(new Uri($"{node.Url}/buckets?buckets=true")));
                Assert.Equal("{\"keys\":[\"home\"]}", await http.GetStringAsync(new Uri($"{node.Url}/types/sessions/buckets/visits/keys?keys=true")));
            }

            Assert.IsType<Stored>(await cluster["node1"].Delete(key));
            Assert.IsType<NotFound>(await cluster["node3"].Get(key));
        }
    }

    private static string Text(Outcome outcome) => Encoding.UTF8.GetString(Assert.Single(Assert.IsType<Found>(outcome).Siblings).Value!.Body.Span);
}
