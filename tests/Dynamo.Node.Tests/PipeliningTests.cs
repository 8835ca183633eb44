using System.Net.Sockets;
using System.Text;

namespace Dynamo.Node.Tests;

public sealed class PipeliningTests
{
    // Each request is already buffered when the previous one ends, which may be on the store's writer.
    [Fact]
    public async Task Pipelined_calls_of_any_size_are_served_in_order()
    {
        await using var node = await TableNode.Start();
        await node.CreateTable("items");
        var values = Enumerable.Range(0, 12).Select(static i => new string((char)('a' + i), i % 3 == 2 ? 9000 : 20));
        var requests = string.Concat(values.Select(static value =>
            Request("PutItem", $$""" "Item": { "pk": {"S": "k"}, "v": {"S": "__{{value}}__"} } """)
            + Request("GetItem", """ "Key": { "pk": {"S": "k"} } """)));
        requests += "GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
        using var client = new TcpClient("127.0.0.1", new Uri(node.Node.DynamoDbUrl).Port);
        using var reader = new StreamReader(client.GetStream());

        var responses = reader.ReadToEndAsync().WaitAsync(TimeSpan.FromMinutes(1));
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(requests));

        Assert.Equal(values, (await responses).Split("__").Where(static (_, index) => index % 2 == 1));
    }

    private static string Request(string operation, string members)
    {
        var body = $$"""{ "TableName": "items", {{members}} }""";
        return $"POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: DynamoDB_20120810.{operation}\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}";
    }
}
