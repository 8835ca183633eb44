// Sends Put, Get, Increment and Delete to a node over plain Akka.Remote. Start a cluster with ./build.sh up, then:
//   dotnet run --project samples/ActorClient [HOST:PORT]
using ActorClient;
using Akka.Actor;
using Akka.Cluster.Tools.Client;
using Akka.Configuration;
using Dynamo.Client;
using Dynamo.Core;

var address = $"akka.tcp://dynamo@{args.FirstOrDefault() ?? "127.0.0.1:18098"}";
var timeout = TimeSpan.FromSeconds(30);

// The node connects back to this host name to deliver replies, so it must be reachable from the node.
var config = ConfigurationFactory.ParseString("""
    akka.loglevel = ERROR
    akka.actor.provider = remote
    akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
    """).WithFallback(DynamoRemote.DefaultConfig());
using var system = ActorSystem.Create("shop", config);

// This reference keeps working after the node has restarted. The one that ResolveOne returns would not.
IActorRef node;
try
{
    node = await DynamoRemote.ResolveAsync(system, address, timeout);
}
catch (ActorNotFoundException notFound)
{
    Console.Error.WriteLine($"{notFound.Message} To start a cluster, run ./build.sh up.");
    return 1;
}

// Ask: one command, one reply. The context from the read makes the write replace what was read.
var read = await node.Ask<DynamoReply>(new Get("greetings", "sample"), timeout);
var put = await node.Ask<DynamoReply>(new Put("greetings", "sample", "hello") { Context = read.Context }, timeout);
Console.WriteLine($"Put: {put.Outcome.Message}");

// ClusterClient: the same commands, through whichever node's receptionist is reachable.
var receptionist = ActorPath.Parse($"{address}/system/receptionist");
var settings = ClusterClientSettings.Create(system).WithInitialContacts([receptionist]);
var cluster = system.ActorOf(ClusterClient.Props(settings), "cluster");
var send = new ClusterClient.Send(DynamoRemote.Path, new Get("greetings", "sample"), localAffinity: true);
read = await cluster.Ask<DynamoReply>(send, timeout);
Console.WriteLine($"Get through ClusterClient: {read.Text}");

// Tell: an actor sends commands and receives the replies as messages.
var counter = system.ActorOf(Props.Create(() => new VisitCounter(node, "sample")), "visits");
for (var i = 0; i < 3; i++) counter.Tell(new RecordVisit());
var visits = await counter.Ask<VisitCount>(new GetVisitCount(), timeout);
Console.WriteLine($"Visits: {visits.Total}");

var deleted = await node.Ask<DynamoReply>(new Delete("greetings", "sample") { Context = read.Context }, timeout);
Console.WriteLine($"Delete: {deleted.Outcome.Message}");
return put.Outcome is Stored && deleted.Outcome is Stored ? 0 : 1;
