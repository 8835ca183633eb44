namespace Dynamo.Cli.Up;

/// <summary>The <c>--regions</c> option of <c>dynamo up</c>: several clusters that are each other's peers.</summary>
internal static class UpRegions
{
    /// <summary>The amount by which a region's ports exceed those of the previous one.</summary>
    public const int PortOffset = 200;

    private static readonly string[] Names = ["us-east-1", "eu-west-1", "ap-south-1", "us-west-2", "sa-east-1"];

    /// <summary>Returns the options of each region. The first is the cluster that runs without this option.</summary>
    /// <param name="first">The options of the first region.</param>
    /// <param name="count">The number of regions.</param>
    /// <param name="complete">Adds the members that a region's data directory has.</param>
    /// <exception cref="CommandFailure">The options do not allow that number.</exception>
    public static List<UpOptions> Plan(UpOptions first, int count, Func<UpOptions, UpOptions> complete)
    {
        if (count < 1 || count > Names.Length)
            throw UsageError($"--regions is {count}; it must be 1 to {Names.Length}.");
        if (count == 1) return [first];
        var port = DynamoDbOption.FirstPort(first) ?? throw UsageError(
            "Regions are connected through the DynamoDB API. Give it a port with --dynamodb.");
        var regions = Names.Take(count).Select((name, i) => i == 0 ? first with { Region = name } : complete(first with
        {
            Region = name,
            Nodes = 1,
            Existing = null,
            Http = first.Http + (i * PortOffset),
            DynamoDb = $"{port + (i * PortOffset)}",
            Data = Path.Combine(first.Data, "regions", name),
        })).ToList();

        // Another program on such a port would receive the calls of the other regions.
        if (regions.SelectMany(PortsOf).FirstOrDefault(static used => !Ports.IsFree(used)) is > 0 and var taken)
            throw Failure($"Port {taken} is in use. Choose other ports with --dynamodb.");
        return regions.ConvertAll(region => region with
        {
            RegionSettings = [("dynamo.dynamodb.region", region.Region!), .. regions.Select(PeerSetting)],
        });
    }

    /// <summary>Returns the number of regions that a data directory has.</summary>
    public static int CountIn(string data) =>
        1 + Names.Skip(1).TakeWhile(name => Directory.Exists(Path.Combine(data, "regions", name))).Count();

    private static IEnumerable<int> PortsOf(UpOptions region) =>
        region.IndexesToStart.Select(region.DynamoDbPort).OfType<int>();

    private static (string, string) PeerSetting(UpOptions region) => (
        $"dynamo.dynamodb.peers.{region.Region}.endpoints",
        $"[{string.Join(',', PortsOf(region).Select(static port => $"\"http://127.0.0.1:{port}\""))}]");
}
