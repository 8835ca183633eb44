using Microsoft.Extensions.Logging;

namespace Dynamo.DynamoDb;

/// <summary>The state that a node's DynamoDB calls and background work share. It is thread-safe.</summary>
internal sealed class DynamoDbService
{
    public DynamoDbService(INodePort node, TimeProvider time, ILogger log, TimeSpan requestTimeout)
    {
        Node = node;
        Time = time;
        Log = log;
        RequestTimeout = requestTimeout;
        Catalog = new Catalog(node, time);
        Items = new ItemStore(node, time);
    }

    public INodePort Node { get; }

    public TimeProvider Time { get; }

    /// <summary>The node's log. Write events with <see cref="HttpLog.Write"/>.</summary>
    public ILogger Log { get; }

    /// <summary>The time that one call may take.</summary>
    public TimeSpan RequestTimeout { get; }

    public Catalog Catalog { get; }

    public ItemStore Items { get; }
}
