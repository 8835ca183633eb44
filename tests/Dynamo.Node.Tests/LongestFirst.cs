using Xunit.Abstractions;

[assembly: TestCollectionOrderer("Dynamo.Node.Tests.LongestFirst", "Dynamo.Node.Tests")]

namespace Dynamo.Node.Tests;

/// <summary>Runs the slowest test classes first, so that none of them runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Slowest =
    [
        nameof(KillTests), nameof(Hosts.Tests.Network), nameof(GrowAndShrinkTests), nameof(TransferKillTests),
        nameof(EveryOperationTests), nameof(TlsTests), nameof(StrangerTests),
    ];

    public IEnumerable<ITestCollection> OrderTestCollections(IEnumerable<ITestCollection> testCollections) =>
        testCollections.OrderBy(static collection =>
        {
            // A class without an explicit collection gets one whose name ends with the class name.
            var index = Array.FindIndex(Slowest, name => collection.DisplayName.Split('.')[^1] == name);
            return index < 0 ? Slowest.Length : index;
        });
}
