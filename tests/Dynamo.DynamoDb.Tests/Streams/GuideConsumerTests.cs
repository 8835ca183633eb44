using System.Diagnostics;
using Dynamo.Prerequisites;

namespace Dynamo.DynamoDb.Tests;

/// <summary>The consumer in the guide to Streams.</summary>
[Trait("Speed", "Slow")]
public sealed class GuideConsumerTests : SharedClusterTest
{
    [Boto3Fact]
    public async Task The_consumer_resumes_from_its_checkpoint()
    {
        var client = StreamClient.Of(Cluster);
        var (table, arn) = await client.CreateTable();
        var directory = Directory.CreateTempSubdirectory();
        await client.Put(table, "a", "1");
        var first = await Run(table, directory);
        await client.Delete(table, "a");
        Assert.Equal(2, (await client.Records(arn)).Count);

        var second = await Run(table, directory);

        directory.Delete(recursive: true);
        Assert.Equal(("INSERT {'pk': {'S': 'a'}}", "REMOVE {'pk': {'S': 'a'}}"), (first, second));
    }

    private async Task<string> Run(string table, DirectoryInfo directory)
    {
        var page = await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, "streams.md"));
        var program = page.Split("```python")[1].Split("```")[0];
        var start = new ProcessStartInfo(
            "python3", ["-c", program, table, Path.Combine(directory.FullName, "checkpoint")])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // A developer's own profile or endpoint must not send the requests elsewhere.
        var inherited = start.Environment.Keys.Where(static name => name.StartsWith("AWS_", StringComparison.Ordinal));
        foreach (var name in inherited.ToList())
            start.Environment.Remove(name);
        foreach (var name in (string[])["AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"])
            start.Environment[name] = Path.Combine(directory.FullName, "absent");
        foreach (var name in (string[])["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_DEFAULT_REGION"])
            start.Environment[name] = "local";
        start.Environment["AWS_ENDPOINT_URL"] = Cluster.Embedded.DynamoDbUrl;
        start.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
        start.Environment["no_proxy"] = "*";
        using var python = Process.Start(start)!;
        var (output, errors) = (python.StandardOutput.ReadToEndAsync(), python.StandardError.ReadToEndAsync());
        await python.WaitForExitAsync();
        Assert.True(python.ExitCode == 0, await errors);
        return (await output).Trim();
    }
}
