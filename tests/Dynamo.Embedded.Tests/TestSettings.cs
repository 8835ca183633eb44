using Dynamo.Core;

// These tests mostly wait for timers, so more of them run at once than there are cores on a small machine.
[assembly: CollectionBehavior(MaxParallelThreads = 4)]

namespace Dynamo.Embedded.Tests;

internal static class TestSettings
{
    /// <summary>Settings under which membership changes and repairs finish sooner.</summary>
    /// <remarks>Failure detection keeps its default: a faster one would suspect nodes on a busy machine.</remarks>
    public static readonly NodeSettings FastBackgroundWork = NodeSettings.Standard with
    {
        GossipEvery = TimeSpan.FromMilliseconds(200),
        FenceEvery = TimeSpan.FromMilliseconds(100),
        SyncPause = TimeSpan.FromMilliseconds(2),
    };
}
