using Dynamo.Client;
using Dynamo.Core;

namespace ShoppingCart;

/// <summary>A shopping cart: a CRDT map with one set per product and one unique element per unit in the cart.</summary>
/// <remarks>
/// Two concurrent adds of the same product therefore give two units, and merging the sides of a network partition
/// brings no removed unit back.
/// </remarks>
public sealed class Cart(IDynamoClient dynamo, string shopper)
{
    private readonly StoredMap _units = dynamo.DataTypes.Map("carts", shopper);
    private readonly FormerCart _legacy = new(dynamo, shopper);

    /// <summary>Adds one unit of a product, even if the first node that receives it stops responding.</summary>
    public Task Add(string item)
    {
        var (first, second) = ($"{Guid.CreateVersion7()}", $"{Guid.CreateVersion7()}");

        // The first attempt can arrive after the shopper has removed the unit, so the second cancels it with a flag.
        return Update(cart => cart.Set(item).Add(first), cart => cart.Set(item).Add(second).Flag(first).Enable());
    }

    /// <summary>Removes one unit of a product, by default with the bucket's w of 1.</summary>
    public async Task Remove(string item, WriteOptions? options = null)
    {
        if ((await ReadAny(_legacy.Items)).Contains(item)) await _legacy.Remove(item, options);
        else if (UnitsOf(await ReadAny(read => _units.GetAsync(read)), item).FirstOrDefault() is { } unit)
            await Update(cart => cart.Set(item).Remove(unit), cart => cart.Set(item).Remove(unit), options);
    }

    /// <summary>Returns the items to display, which may be stale during an outage.</summary>
    public Task<IEnumerable<KeyValuePair<string, int>>> Show() => ReadAny(Items);

    /// <summary>Returns the products in the cart and their quantities.</summary>
    public async Task<IEnumerable<KeyValuePair<string, int>>> Items(ReadOptions? options = null)
    {
        var units = await _units.GetAsync(options);
        return units.Names(DataKind.Set).SelectMany(item => UnitsOf(units, item).Select(_ => item))
            .Concat(await _legacy.Items(options))
            .CountBy(static item => item).OrderBy(static item => item.Key, StringComparer.Ordinal);
    }

    private static IEnumerable<string> UnitsOf(SeenMap cart, string item) =>
        cart.Set(item).Where(unit => !cart.Flag(unit));

    // The client never resends a CRDT update, because it cannot know what a delayed first attempt would do.
    private async Task Update(Action<MapUpdate> change, Action<MapUpdate> retry, WriteOptions? options = null)
    {
        try
        {
            await _units.UpdateAsync(change, options);
        }
        catch (DynamoException failure) when (failure.MayTakeEffect)
        {
            await _units.UpdateAsync(retry, options);
        }
    }

    // During an outage, a cart that may be stale is better than none.
    private static async Task<T> ReadAny<T>(Func<ReadOptions?, Task<T>> read)
    {
        try
        {
            return await read(null);
        }
        catch (DynamoException failure) when (failure.IsTransient)
        {
            return await read(new ReadOptions { R = QuorumLevel.One });
        }
    }
}
