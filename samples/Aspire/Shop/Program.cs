using Amazon.DynamoDBv2;
using Amazon.DynamoDBv2.Model;
using Dynamo.Client;

var builder = WebApplication.CreateBuilder(args);

// Without this variable, the SDK would create the table in AWS.
if (Environment.GetEnvironmentVariable("AWS_ENDPOINT_URL_DYNAMODB") is not { Length: > 0 })
    throw new InvalidOperationException("AWS_ENDPOINT_URL_DYNAMODB is not set. Start the AppHost project instead.");

// Neither client needs an address: WithReference has put them into the environment.
builder.Services.AddDynamoClient("dynamo");
using var tables = new AmazonDynamoDBClient();

if ((await tables.ListTablesAsync()).TableNames?.Contains("orders") != true)
{
    await tables.CreateTableAsync(new CreateTableRequest("orders", [new("id", KeyType.HASH)])
    {
        AttributeDefinitions = [new("id", ScalarAttributeType.S)],
        BillingMode = BillingMode.PAY_PER_REQUEST,
    });
}

var app = builder.Build();
app.MapGet("/", () => "PUT /orders/1?product=tea or /wishes/alice?product=milk, then GET the same path.");
app.MapPut("/wishes/{id}", (string id, string product, IDynamoClient dynamo) =>
    dynamo.WriteAsync("wishes", id, product));
app.MapGet("/wishes/{id}", (string id, IDynamoClient dynamo) => dynamo.ReadAsync<string>("wishes", id));
app.MapPut("/orders/{id}", async (string id, string product) =>
{
    await tables.PutItemAsync("orders", new() { ["id"] = new(id), ["product"] = new(product) });
});
app.MapGet("/orders/{id}", async (string id) =>
    (await tables.GetItemAsync("orders", new() { ["id"] = new(id) })).Item?["product"].S);
app.Run();
