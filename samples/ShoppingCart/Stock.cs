using Dynamo.Client;
using Dynamo.Core;

namespace ShoppingCart;

/// <summary>The orders, and the number of each item that is left. An item without a number is unlimited.</summary>
/// <remarks>
/// Carts must always accept changes, so they are eventually consistent. Stock must never be oversold, so it is in a
/// consistent bucket type, where a checkout is one transaction and fails without a majority of the keys' owners.
/// </remarks>
/// <param name="dynamo">The client.</param>
/// <param name="type">A bucket type that was created with <c>consistent=true</c>.</param>
public sealed class Stock(IDynamoClient dynamo, string type)
{
    /// <summary>The most products in one order: a transaction has up to 100 keys, and one is the order.</summary>
    public const int MaxProducts = 99;

    private readonly string _stock = BucketName.Of(type, "stock"), _orders = BucketName.Sorted(type, "orders");

    /// <summary>Returns the stock in a consistent bucket type, which is created if it does not exist.</summary>
    public static async Task<Stock> Open(IDynamoClient dynamo, string type)
    {
        await dynamo.Admin.EnsureBucketTypeAsync(type, new BucketProperties { Consistent = true });
        return new Stock(dynamo, type);
    }

    /// <summary>Returns the number that is left, or null if the item is unlimited.</summary>
    public Task<int?> Left(string item) => dynamo.ReadAsync<int?>(_stock, item);

    /// <summary>Adds a delivery, which makes an unlimited item limited. Returns the new number.</summary>
    public Task<int?> Add(string item, int count) =>
        dynamo.UpdateAsync<int?>(_stock, item, left => checked((left ?? 0) + count));

    /// <summary>Takes all the items of an order and records it, or does neither.</summary>
    /// <exception cref="CheckoutException">Too few of an item are left, or the order is too large.</exception>
    public Task Sell(Order order)
    {
        if (order.Items.Length > MaxProducts)
            throw new CheckoutException($"An order can have at most {MaxProducts} different items.");
        var key = SortedKey.Of(order.Shopper, $"{SortKeyOf(order.Placed)}/{Guid.NewGuid():N}");
        return dynamo.TransactAsync(order.Items.Select(item => (_stock, item.Key)), tx =>
        {
            foreach (var (item, count) in order.Items)
            {
                if (tx.Read<int?>(_stock, item) is not { } left) continue;
                if (left < count) throw new CheckoutException($"Not enough {item} in stock: {left} left.");
                tx.Write(_stock, item, left - count);
            }

            tx.Write(_orders, key, order);
        });
    }

    /// <summary>Returns a page of a shopper's orders, newest first, optionally within a period.</summary>
    /// <remarks>A shopper's orders are stored together, so only one set of replicas is involved.</remarks>
    public Task<DynamoPage<DynamoEntry<Order>>> Orders(
        string shopper, string? continuation = null, DateTimeOffset? from = null, DateTimeOffset? to = null,
        CancellationToken cancellationToken = default)
    {
        var query = new RangeQuery(shopper)
        {
            From = from is { } start ? SortKeyOf(start) : null,
            // The tilde sorts after the id of every order at that time.
            To = to is { } end ? $"{SortKeyOf(end)}~" : null,
            Descending = true,
        };
        return dynamo.ReadRangePageAsync<Order>(_orders, query, Order.PageSize, continuation, cancellationToken);
    }

    private static string SortKeyOf(DateTimeOffset time) => $"{time.UtcDateTime:O}";
}

/// <summary>The exception that is thrown when an order is rejected. Nothing has been taken from the stock.</summary>
public sealed class CheckoutException(string message) : Exception(message);
