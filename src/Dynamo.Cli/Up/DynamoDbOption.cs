using System.Collections.Immutable;
using System.Globalization;

namespace Dynamo.Cli.Up;

/// <summary>The <c>--dynamodb</c> option of <c>dynamo up</c>: the first node's DynamoDB port, or "off".</summary>
internal static class DynamoDbOption
{
    public const string Off = "off", Any = "0";

    // The port that DynamoDB's tools and tutorials expect of a local endpoint.
    private const int DefaultPort = 8000;

    /// <summary>Returns the first node's port, or null if the API is not served.</summary>
    /// <remarks>With another HTTP port, there is probably a second cluster, which would claim the same default.</remarks>
    public static int? FirstPort(UpOptions options) =>
        options.DynamoDb is null ? (options.Http == UpOptions.DefaultHttp ? DefaultPort : null)
        : int.TryParse(options.DynamoDb, NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port
        : null;

    /// <summary>Returns an error message if the option is invalid, otherwise null.</summary>
    public static string? Validate(UpOptions options)
    {
        if (options.DynamoDb is null or Off or Any) return null;
        var count = options.Names.Count;
        if (FirstPort(options) is not { } first || first < 1 || first > 65536 - count)
            return $"--dynamodb is {options.DynamoDb}; it must be off, or a port from 0 to {65536 - count}.";
        var others = Enumerable.Range(0, count)
            .SelectMany(index => (int?[])[options.HttpPort(index), options.RemotePort(index), options.RiakPort(index)]);
        return others.FirstOrDefault(port => port >= first && port < first + count) is { } shared
            ? $"--dynamodb is {first}, but the nodes already use port {shared} for another API. Choose another port."
            : null;
    }

    /// <summary>Warns about the default ports that cannot be used, and returns options that leave them out.</summary>
    /// <exception cref="CommandFailure">A specified port is in use.</exception>
    public static UpOptions SkipTakenPorts(UpOptions options, UpOutput output)
    {
        var taken = options.IndexesToStart
            .Where(index => options.DynamoDbPort(index) is { } port && !Ports.IsFree(port)).ToImmutableHashSet();
        if (options.DynamoDb is not null && !taken.IsEmpty)
            throw Failure(
                $"Port {options.DynamoDbPort(taken.Min())} is in use: stop the process that uses it, or choose other "
                + "ports with --dynamodb. With 0, free ones are picked.");
        foreach (var index in taken.Order())
            output.PrintError(
                $"Port {options.DynamoDbPort(index)} is in use, so {options.Names[index]} starts without the DynamoDB "
                + "API. Choose other ports with --dynamodb.");
        return options with { WithoutDynamoDb = taken };
    }
}
