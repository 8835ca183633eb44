using Dynamo.Actors.Benchmarks;
using Dynamo.Actors.Benchmarks.Journal;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Actors.Benchmarks.Peers;

// Akka.NET programs that the bench and chaos tools start as child processes:
//   client-load   clients that get, put and delete through Dynamo.Client, and write the history of it to standard output
//   client-bench  a measured load through Dynamo.Client
//   peers         a session of gets and puts, on Dynamo, etcd, MongoDB or Valkey
//   journal-load  persistent counters that print every acknowledged increment
//   journal-projection  a projection that prints every event of those counters
// A measured load ends with one line of JSON.
// A session runs one measured load for each line of options on its standard input.
try
{
    var arguments = new Arguments(args);
    switch (args.FirstOrDefault())
    {
        case "client-load":
            return await ClientLoad.Run(arguments);
        case "client-bench":
            return await ClientBench.Run(arguments);
        case "peers":
            return await PeersBench.Run(arguments);
        case "journal-projection":
            return await CounterProjection.Run(arguments);
        case "journal-load":
            return await CounterLoad.Run(arguments);
        default:
            throw new UsageException("Specify one of these commands:");
    }
}
catch (UsageException wrong)
{
    await Console.Error.WriteLineAsync($"""
        {wrong.Message}
          client-load {ClientLoad.Usage}
          {ClientBench.Usage}
          {PeersBench.Usage}
          {CounterLoad.Usage}
          {CounterProjection.Usage}
        A measured load also takes
        {LoadPlan.Usage}
        """);
    return 2;
}
