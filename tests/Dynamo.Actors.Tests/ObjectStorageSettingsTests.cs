using Dynamo.Platform;

namespace Dynamo.Actors.Tests;

/// <summary>The sections dynamo.s3 and dynamo.offsite, and the prefixes of access keys.</summary>
public sealed class ObjectStorageSettingsTests : IDisposable
{
    private const string S3 = "s3.endpoint=\"http://127.0.0.1:9000\";s3.access-key.id=id;s3.access-key.secret=s3cret;";
    private const string Offsite = "offsite.location=\"s3://data/backups/\";";
    private const string Key = "dynamodb.access-keys=[{ id = a, secret = s3cret, may = administer, s3-prefixes = ";

    private readonly string _file = Path.GetTempFileName().Replace('\\', '/');

    public void Dispose() => File.Delete(_file);

    [Fact]
    public void Object_storage_is_off_by_default_and_its_defaults_match_the_reference()
    {
        Assert.True(Load("") is { S3: null, Offsite: null });
        var config = Load(S3 + Offsite + Key + "[\"s3://data/backups2\"] }]");
        Assert.Equal(new OffsiteSettings(new("data", "backups")), config.Offsite);
        Assert.True(config.S3 is { Region: "us-east-1", PathStyle: true, UsesCredentialChain: false });
        Assert.DoesNotContain("s3cret", config.S3.ToString(), StringComparison.Ordinal);
        Assert.Equal([new("data", "backups2")], config.DynamoDbAccessKeys[0].S3Prefixes);
        Assert.Null(Load(S3 + Offsite + "offsite.retention=off").Offsite!.Retention);
    }

    [Fact]
    public void Secrets_come_from_files_and_an_encrypted_store_needs_encrypted_backups()
    {
        var secret = string.Concat(Enumerable.Repeat("0123456789abcdef", 4));
        File.WriteAllText(_file, secret + "\n");
        Assert.Equal(secret, Load($"{S3}s3.access-key.secret=\"\";s3.access-key.secret-file={_file}").S3!.Secret());
        var encrypted = $"{S3}{Offsite}storage.encryption.key-file={_file};";
        var error = Assert.Throws<ConfigException>(() => Load(encrypted));
        Assert.Contains("Set dynamo.offsite.key-file", error.Message, StringComparison.Ordinal);
        Assert.Equal(_file, Load($"{encrypted}offsite.key-file={_file}").Offsite!.KeyFile);
    }

    [Theory]
    [InlineData(Offsite, "dynamo.s3.endpoint is not set")]
    [InlineData("offsite.location=backups", "absolute path")]
    [InlineData(S3 + "offsite.location=\"s3://data/a/../b\"", "s3://BUCKET/PREFIX")]
    [InlineData(S3 + Offsite + "offsite.key-file=no-such-file", "dynamo.offsite.key-file")]
    [InlineData("s3.endpoint=\"http://127.0.0.1:9000\"", "needs credentials")]
    [InlineData("s3.endpoint=\"http://id:s3cret@127.0.0.1\"", "without a bucket or password")]
    [InlineData(S3 + "s3.credential-chain=on", "remove one")]
    [InlineData(S3 + "s3.path-style=maybe", "on or off")]
    [InlineData(S3 + "s3.ca-file=no-such-file", "dynamo.s3.ca-file")]
    [InlineData(Key + "[\"s3://data\"] }]", "dynamo.s3.endpoint is not set")]
    [InlineData(S3 + Key + "[\"/data\"] }]", "'s3-prefixes' must")]
    [InlineData(S3 + Key + "[\"s3://data\"], may = write }]", "administer")]
    [InlineData(S3 + Offsite + Key + "[\"s3://data\"] }]", "overlaps")]
    [InlineData(S3 + Offsite + Key + "[\"s3://data/backups/exports\"] }]", "overlaps")]
    public void An_invalid_setting_produces_one_error_that_omits_the_secret(string settings, string expected)
    {
        var error = Assert.Single(Assert.Throws<ConfigException>(() => Load(settings)).Errors);
        Assert.Contains(expected, error, StringComparison.Ordinal);
        Assert.DoesNotContain("s3cret", error, StringComparison.Ordinal);
    }

    private static NodeConfig Load(string settings) => NodeConfig.Load(
        null,
        $"node.name=node1;cluster.members=[\"node1@127.0.0.1:9001\"];{settings}"
            .Split(';', StringSplitOptions.RemoveEmptyEntries).Select(static setting => $"dynamo.{setting}"));
}
