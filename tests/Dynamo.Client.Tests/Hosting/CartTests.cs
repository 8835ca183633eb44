using System.Reflection;
using Dynamo.Client;
using Dynamo.Client.Tests;
using Dynamo.Core;
using Microsoft.Extensions.DependencyInjection;
using ShoppingCart;

namespace Dynamo.Hosting.Tests;

/// <summary>The shopping cart sample: concurrent shoppers, legacy carts and orders.</summary>
public sealed class CartTests(Nodes nodes) : IClassFixture<Nodes>
{
    [Fact]
    public async Task Concurrent_adds_are_kept_and_removed_items_stay_removed()
    {
        await using var services = Services();
        var dynamo = services.GetRequiredService<DynamoClient>();
        Cart ann = new(dynamo, "the Smiths"), bob = new(dynamo, "the Smiths");
        await Task.WhenAll(ann.Add("milk"), bob.Add("milk"), bob.Add("bread"), ann.Add("honey"));
        await ann.Remove("bread");
        await bob.Remove("milk");
        await bob.Remove("nothing");
        Assert.Equal("honey 1, milk 1", await Text(ann));
        await bob.Add("bread");
        Assert.Equal("bread 1, honey 1, milk 1", await Text(ann));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_add_whose_first_attempt_is_delayed_counts_once(bool arrivesAfterRemoval)
    {
        await using var services = Services();
        var dynamo = DispatchProxy.Create<IDynamoClient, SlowClient>();
        var store = ((SlowClient)dynamo).Store = new DelayingStore(services.GetRequiredService<DynamoClient>());
        var cart = new Cart(dynamo, $"delayed {arrivesAfterRemoval}");

        await cart.Add("milk");
        if (!arrivesAfterRemoval) await store.Deliver();
        Assert.Equal("milk 1", await Text(cart));
        await cart.Remove("milk");
        if (arrivesAfterRemoval) await store.Deliver();

        Assert.Equal("", await Text(cart));
    }

    [Fact]
    public async Task A_legacy_cart_can_be_read_and_emptied()
    {
        await using var services = Services();
        var dynamo = services.GetRequiredService<DynamoClient>();
        var (milk, bread) = (Guid.CreateVersion7(), Guid.CreateVersion7());
        await dynamo.Put("carts", "former", Line(milk, "\"milk\""));
        await dynamo.Put("carts", "former", Line(milk, "null"));
        await dynamo.Put("carts", "former", Line(bread, "\"bread\""));
        var cart = new Cart(dynamo, "former");
        Assert.Equal("bread 1", await Text(cart));
        await cart.Add("bread");
        Assert.Equal("bread 2", await Text(cart));
        await cart.Remove("bread");
        await cart.Remove("bread");
        Assert.Equal("", await Text(cart));

        static byte[] Line(Guid id, string item) => System.Text.Encoding.UTF8.GetBytes($"{{\"lines\":{{\"{id}\":{item}}}}}");
    }

    [Fact]
    public async Task An_order_empties_the_cart_and_is_found_by_shopper()
    {
        await using var services = Services();
        var dynamo = services.GetRequiredService<DynamoClient>();
        var cart = new Cart(dynamo, "ann");
        await Ready(dynamo);
        Assert.Null(await Order.Place(dynamo, "ann"));
        foreach (var item in (string[])["milk", "bread", "milk"]) await cart.Add(item);
        Assert.Equal([new("bread", 1), new("milk", 2)], (await Order.Place(dynamo, "ann"))!.Items);
        Assert.Equal("", await Text(cart));
        await cart.Add("honey");
        await Order.Place(dynamo, "ann");
        await new Cart(dynamo, "bob").Add("eggs");
        await Order.Place(dynamo, "bob");
        var page = await Order.Page(dynamo, "ann");
        Assert.Equal(["honey", "bread"], page.Items.Select(static order => order.Value!.Items[0].Key));
        Assert.Equal("eggs", Assert.Single((await Order.Page(dynamo, "bob")).Items).Value!.Items[0].Key);
        Assert.Empty((await Order.Page(dynamo, "nobody")).Items);
    }

    private ServiceProvider Services() => nodes.Services(
        static _ => { },
        static options => options.Merge<FormerCart.Content>("carts", FormerCart.Content.Merge)
            .Index<Order>(Order.Bucket, Order.ByShopper, order => new { order.Shopper, order.Placed }));

    private static Task Ready(DynamoClient dynamo) =>
        NewCluster.WhenServed(async () => Assert.Empty((await Order.Page(dynamo, "nobody")).Items));

    private static async Task<string> Text(Cart cart) =>
        string.Join(", ", (await cart.Items()).Select(static item => $"{item.Key} {item.Value}"));

    private class SlowClient : DispatchProxy
    {
        public DelayingStore Store { get; set; } = null!;

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
            targetMethod!.Name == "get_DataTypes" ? Store : targetMethod.Invoke(Store.Client, args);
    }

    /// <summary>Holds the first update until it is delivered, and reports that its outcome is unknown.</summary>
    private sealed class DelayingStore(DynamoClient client) : DataTypeStore
    {
        private ClientRequest? _delayed;

        public DynamoClient Client => client;

        public async Task Deliver() => Assert.IsType<Stored>(await Send(_delayed!));

        private protected override Task<Outcome> Execute(ClientRequest request, CancellationToken cancellationToken)
        {
            if (request is not PutRequest || _delayed is not null) return Send(request);
            _delayed = request;
            return Task.FromResult<Outcome>(new TimedOut(QuorumKind.W, 1, 0, MayTakeEffect: true));
        }

        private Task<Outcome> Send(ClientRequest request) => (Task<Outcome>)typeof(DataTypeStore)
            .GetMethod(nameof(Execute), BindingFlags.NonPublic | BindingFlags.Instance)!
            .Invoke(client, [request, CancellationToken.None])!;
    }
}
