using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Dynamo.Core.Tests;

/// <summary>A store that has met a damaged page, and still reads the others.</summary>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives a class from it.")]
internal class DamagedStore : DispatchProxy
{
    private INodeStore _store = null!;

    public static INodeStore Of(INodeStore store)
    {
        var proxy = Create<INodeStore, DamagedStore>();
        ((DamagedStore)proxy)._store = store;
        return proxy;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Name == $"get_{nameof(INodeStore.IsDamaged)}" ? true : targetMethod.Invoke(_store, args);
}
