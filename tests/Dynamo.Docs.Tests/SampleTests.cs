using System.Text.RegularExpressions;

[assembly: CollectionBehavior(DisableTestParallelization = true)]

namespace Dynamo.Docs.Tests;

/// <summary>The samples in README.md and docs/ compile as printed, run, and produce the documented output.</summary>
/// <remarks>
/// They share one cluster, as they would for a reader who tries them in turn, so they must not use the same key for
/// different data.
/// </remarks>
public sealed partial class SampleTests(OneNode node) : IClassFixture<OneNode>
{
    // The addresses used in the samples, which are replaced with the test node's address.
    private const string Contact = "localhost:18098", AkkaContact = "127.0.0.1:18098";

    // The AWS SDK would otherwise query the EC2 metadata service for its defaults.
    static SampleTests() => Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");

    public static TheoryData<Sample> Programs => [.. Sample.All().Where(static s => !IsWeb(s) && !IsSpec(s) && !s.IsTest)];

    public static TheoryData<Sample> Applications => [.. Sample.All().Where(IsWeb)];

    [Theory]
    [MemberData(nameof(Programs), DisableDiscoveryEnumeration = true)]
    public void A_program_prints_the_output_in_its_comments(Sample sample)
    {
        var printed = SampleProgram.Run(SampleProgram.Compile(sample, WithTestAddress(sample)));
        var lines = printed.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(sample.Printed, lines.Where(static line => !Logged().IsMatch(line)));
    }

    [Theory]
    [MemberData(nameof(Applications), DisableDiscoveryEnumeration = true)]
    public async Task A_web_application_stores_a_cart(Sample sample)
    {
        var program = SampleProgram.Compile(sample, WithTestAddress(sample));
        Environment.SetEnvironmentVariable("Dynamo__Contacts", node.Address);
        Environment.SetEnvironmentVariable("ASPNETCORE_URLS", "http://127.0.0.1:0");
        using var started = new StartedHost();
        var running = Task.Run(() => SampleProgram.Run(program));
        var url = await started.Url(running);
        using var http = new HttpClient();
        var alice = $"{url}/{Posted().Match(sample.Code).Groups[1].Value}/alice";
        foreach (var item in (string[])["milk", "bread"])
            (await http.PostAsync(new Uri($"{alice}?item={item}"), null)).EnsureSuccessStatusCode();
        var cart = await http.GetStringAsync(new Uri(alice));
        Assert.Contains("milk", cart, StringComparison.Ordinal);
        Assert.Contains("bread", cart, StringComparison.Ordinal);
        await started.Stop();
        await running;
    }

    // See SpecTests.
    private static bool IsSpec(Sample sample) => sample.Page == "docs/guide/multi-node-specs.md";

    private static bool IsWeb(Sample sample) => sample.Code.Contains("WebApplication.", StringComparison.Ordinal);

    private string WithTestAddress(Sample sample) => sample.Code
        .Replace(AkkaContact, node.Address, StringComparison.Ordinal)
        .Replace(Contact, node.Address, StringComparison.Ordinal);

    [GeneratedRegex(@"MapPost\(""/(\w+)/")]
    private static partial Regex Posted();

    // Nodes and actor systems write their log to the same output.
    [GeneratedRegex(@"^(\[[A-Z]+\]|\d{4}-\d\d-\d\dT)")]
    private static partial Regex Logged();
}
