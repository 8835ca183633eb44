using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Dynamo.Core.Tests;

/// <summary>A store that reports the room which is left of a given number of bytes.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
internal class SmallStore : DispatchProxy, IDiskUsage
{
    private INodeStore _store = null!;
    private long _bytes;

    public string Folder => "small";

    public static INodeStore Of(INodeStore store, long bytes)
    {
        var proxy = Create<INodeStore, SmallStore>();
        (((SmallStore)proxy)._store, ((SmallStore)proxy)._bytes) = (store, bytes);
        return proxy;
    }

    public long MeasureRoom(int percent) => _bytes - _store.Sizes()!.Values.Sum(static size => size.Bytes);

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Invoke(_store, args);
}
