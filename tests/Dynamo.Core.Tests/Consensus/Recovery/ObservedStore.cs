using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Dynamo.Core.Tests;

/// <summary>A store whose results pass through a function, which counts them or plants a bug.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
internal class ObservedStore : DispatchProxy
{
    private INodeStore _store = null!;
    private Func<object?, object?> _onResult = null!;

    public static INodeStore Of(INodeStore store, Func<object?, object?> onResult)
    {
        var proxy = Create<INodeStore, ObservedStore>();
        ((ObservedStore)proxy)._store = store;
        ((ObservedStore)proxy)._onResult = onResult;
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        _onResult(targetMethod!.Invoke(_store, args));
}
