namespace Dynamo.Actors.Tests;

public sealed class RegionSettingTests
{
    private const string Peer = "peers.eu-west-1", Endpoint = Peer + ".endpoints=https://fra1:8000";

    [Theory]
    [InlineData("[\"https://fra1:8000\", \"https://fra2:8000/\"]")]
    [InlineData("https://fra1:8000, https://fra2:8000")]
    public void Peers_are_read_from_a_list_that_may_include_the_own_region(string endpoints)
    {
        var region = Load(
            $"{Peer}.endpoints={endpoints}", $"{Peer}.access-key.id=us", $"{Peer}.access-key.secret=s3cret",
            "peers.us-east-1.endpoints=https://nyc1:8000");

        var peer = Assert.Single(region.Peers);
        Assert.Equal(("us-east-1", "eu-west-1", "us", "s3cret"), (region.Name, peer.Name, peer.KeyId, peer.Secret()));
        Assert.Equal(["fra1", "fra2"], peer.Endpoints.Select(static url => url.Host));
        Assert.DoesNotContain("s3cret", $"{peer}");
    }

    [Theory]
    [InlineData("region=US East", "lowercase letters")]
    [InlineData(Peer + ".endpoints=fra1:8000", "must list URLs")]
    [InlineData(Peer + ".endpoints=https://us:s3cret@fra1:8000", "must list URLs")]
    [InlineData(Peer + ".endpoint=https://fra1:8000", "is not a setting")]
    [InlineData(Peer + ".access-key=s3cret", "must be an object")]
    [InlineData(Peer + ".access-key.secret=s3cret", "needs an id")]
    [InlineData(Peer + ".ca-file=/no/such/file", "cannot be read")]
    public void A_wrong_setting_is_named_without_its_secret(string setting, string message)
    {
        var error = Assert.Single(Assert.Throws<ConfigException>(() => Load(Endpoint, setting)).Errors);

        Assert.Contains(message, error);
        Assert.DoesNotContain("s3cret", error);
    }

    private static RegionSetting Load(params string[] settings) => NodeConfig.Load(
        null,
        [
            "dynamo.node.name=node1", "dynamo.cluster.members=[\"node1@127.0.0.1:9001\"]",
            .. settings.Select(static setting => $"dynamo.dynamodb.{setting}"),
        ]).Region;
}
