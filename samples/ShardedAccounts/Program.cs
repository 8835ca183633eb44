// Sharded, persistent accounts whose journal, snapshots and leases are all in one Dynamo cluster. See README.md.
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using Akka.Streams;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Hosting;
using Dynamo.Persistence;
using ShardedAccounts;

const int Shards = 10;
var builder = WebApplication.CreateBuilder(args);
var contact = builder.Configuration.GetValue("contact", "127.0.0.1:18098");
var port = builder.Configuration.GetValue("port", 8110);
var seeds = builder.Configuration.GetValue("seeds", "8110,8111").Split(',');

var lease = new DynamoLeaseOption();
var extractor = HashCodeMessageExtractor.Create(Shards, static message => (message as IAccountCommand)?.Account);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
builder.Services.AddAkka("bank", akka => akka
    .WithDynamoClient(new DynamoClientOptions { Contacts = [contact] })
    .WithDynamoPersistence(new DynamoPersistenceOptions { GlobalQueries = true })
    .WithDynamoLease(lease)
    // The journal creates its own bucket type, but the lease and the projection do not.
    .WithActors(static async (system, _) =>
    {
        var admin = system.GetDynamoClient().Admin;
        foreach (var type in (string[])["locks", TotalsProjection.BucketType])
            await admin.EnsureBucketTypeAsync(type, new BucketProperties { Consistent = true });
    })
    .WithRemoting("127.0.0.1", port)
    .WithClustering(new ClusterOptions
    {
        SeedNodes = [.. seeds.Select(static seed => $"akka.tcp://bank@127.0.0.1:{seed}")],
        SplitBrainResolver = new LeaseMajorityOption { LeaseImplementation = lease },
    })
    .WithShardRegion<Account>(
        "accounts", static name => Props.Create(() => new Account(name)), extractor,
        new ShardOptions { LeaseImplementation = lease, StateStoreMode = StateStoreMode.DData }));
builder.Services.AddHostedService<TotalsProjection>();

var app = builder.Build();
app.MapGet("/accounts/{name}", (string name) => Send(new GetBalance(name)));
app.MapPost("/accounts/{name}", (string name, long amount) => Send(new Book(name, amount)));
app.MapGet("/accounts/{name}/history", static (string name, ActorSystem system) => system
    .ReadJournalFor<DynamoReadJournal>(DynamoReadJournal.Identifier)
    .CurrentEventsByPersistenceId(Account.PersistenceIdOf(name), 0, long.MaxValue)
    .RunAsAsyncEnumerable(system.Materializer())
    .Select(static envelope => ((Booked)envelope.Event).Amount));
app.MapGet("/totals", static async (ActorSystem system) =>
{
    var totals = await TotalsProjection.Read(system);
    return new { totals.Deposits, totals.Withdrawals };
});
app.Run();

async Task<IResult> Send(IAccountCommand command)
{
    var accounts = await app.Services.GetRequiredService<IRequiredActor<Account>>().GetAsync();
    try
    {
        var reply = await accounts.Ask<AccountReply>(command, TimeSpan.FromSeconds(30));
        return reply.Error is null ? Results.Ok(new { reply.Balance }) : Results.Conflict(reply);
    }
    catch (AskTimeoutException)
    {
        return Results.Problem(
            "The account did not respond. A booking may still take effect.",
            statusCode: StatusCodes.Status504GatewayTimeout);
    }
}
