using Dynamo.Client;
using Dynamo.Core;

namespace ShoppingCart;

/// <summary>The number of each item that is left to sell. An item without a number is unlimited.</summary>
/// <remarks>
/// Carts must always accept changes, so they are eventually consistent. Stock must never be oversold, so it is in a
/// consistent bucket, where an update is a compare-and-set and fails without a majority of the key's owners.
/// </remarks>
/// <param name="dynamo">The client.</param>
/// <param name="type">A bucket type that was created with <c>consistent=true</c>.</param>
public sealed class Stock(IDynamoClient dynamo, string type)
{
    private readonly string _bucket = BucketName.Of(type, "stock");

    /// <summary>Returns the stock in a consistent bucket type, which is created if it does not exist.</summary>
    public static async Task<Stock> Open(IDynamoClient dynamo, string type)
    {
        await dynamo.Admin.EnsureBucketTypeAsync(type, new BucketProperties { Consistent = true });
        return new Stock(dynamo, type);
    }

    /// <summary>Returns the number that is left, or null if the item is unlimited.</summary>
    public Task<int?> Left(string item) => dynamo.ReadAsync<int?>(_bucket, item);

    /// <summary>Adds a delivery, which makes an unlimited item limited. Returns the new number.</summary>
    public Task<int?> Add(string item, int count) =>
        dynamo.UpdateAsync<int?>(_bucket, item, left => checked((left ?? 0) + count));

    /// <summary>Takes all the items of an order, or none.</summary>
    /// <remarks>
    /// There are no multi-key transactions, so the items are taken one by one and returned after a failure. An item
    /// whose update had an unknown outcome is not returned: that can leave it unsold, but never sells it twice.
    /// </remarks>
    /// <exception cref="SoldOutException">Too few of an item are left.</exception>
    public async Task Take(IEnumerable<KeyValuePair<string, int>> items)
    {
        var taken = new List<(string Item, int Count)>();
        try
        {
            foreach (var (item, count) in items)
            {
                var rest = await dynamo.UpdateAsync<int?>(
                    _bucket, item, left => left < count ? throw new SoldOutException(item, left.Value) : left - count);
                if (rest is not null) taken.Add((item, count));
            }
        }
        catch (Exception fault) when (fault is SoldOutException or DynamoException)
        {
            foreach (var (item, count) in taken) await Add(item, count);
            throw;
        }
    }
}

/// <summary>The exception that is thrown when an order needs more of an item than is left.</summary>
public sealed class SoldOutException(string item, int left) : Exception($"Not enough {item} in stock: {left} left.");
