using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Dynamo.Storage;

namespace Dynamo.Core.Tests.AntiEntropy;

/// <summary>A store that reports a given open count and discard stamp.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
internal class StampedStore : DispatchProxy, IOpenCount
{
    private IStorageEngine _store = null!;
    private ulong _stamp;

    public ulong OpenCount { get; private set; }

    public static IStorageEngine Of(IStorageEngine store, ulong opens, ulong stamp)
    {
        var engine = Create<IStorageEngine, StampedStore>();
        var proxy = (StampedStore)engine;
        (proxy._store, proxy.OpenCount, proxy._stamp) = (store, opens, stamp);
        return engine;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Name == nameof(INodeStore.DiscardStamp) ? _stamp : targetMethod.Invoke(_store, args);
}
