using Dynamo.Client;

namespace ShoppingCart;

/// <summary>A purchase. It is written once and found through a secondary index on the shopper.</summary>
public sealed record Order(string Shopper, DateTimeOffset Placed, KeyValuePair<string, int>[] Items)
{
    /// <summary>Places an order for the contents of a cart. Returns null if the cart is empty.</summary>
    /// <remarks>
    /// The order is written before the cart is emptied, so an interruption loses nothing. Two concurrent checkouts of
    /// one cart both succeed: an always-writable store cannot prevent that, so a real shop would confirm before
    /// shipping.
    /// </remarks>
    public static async Task<Order?> Place(DynamoClient dynamo, string shopper)
    {
        var cart = new Cart(dynamo, shopper);
        var order = new Order(shopper, DateTimeOffset.UtcNow, [.. await cart.Items()]);
        if (order.Items is []) return null;
        await dynamo.Write("orders", $"{Guid.CreateVersion7()}", order);
        foreach (var (item, count) in order.Items)
            for (var i = 0; i < count; i++) await cart.Remove(item);
        return order;
    }

    /// <summary>Returns a shopper's orders, newest first.</summary>
    public static async Task<IEnumerable<Order>> Of(DynamoClient dynamo, string shopper) =>
        await dynamo.Find<Order>("orders", "shopper", shopper).Select(static found => found.Value!)
            .OrderByDescending(static order => order.Placed).ToListAsync();
}
