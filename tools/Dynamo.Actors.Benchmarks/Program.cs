using Dynamo.Actors.Benchmarks;
using Dynamo.Actors.Benchmarks.Consistent;
using Dynamo.Actors.Benchmarks.Frames;
using Dynamo.Actors.Benchmarks.Journal;
using Dynamo.Actors.Benchmarks.Load;
using Dynamo.Actors.Benchmarks.Peers;
using Dynamo.Actors.Benchmarks.Tables;
using Dynamo.Actors.Benchmarks.Transactions;

// Akka.NET programs that the bench and chaos tools start as child processes:
//   client-load   clients that get, put and delete through Dynamo.Client, and write the history of it to standard output
//   client-bench  a measured load through Dynamo.Client
//   consistent    a session of compare-and-set and linearizable reads, on Dynamo or on etcd
//   transactions  a session of transfers and range reads, on Dynamo or on etcd
//   dynamodb      a session of item operations, queries and scans through the DynamoDB API
//   peers         a session of gets and puts, on Dynamo, etcd, MongoDB or Valkey
//   journal       a session of writes and recoveries of persistent actors, on Dynamo or on PostgreSQL
//   journal-load  persistent counters that print every acknowledged increment
//   journal-projection  a projection that prints every event of those counters
//   skeleton      the baseline: nodes, which print "ready" and run until their input ends, and with
//                 --role client the same measured load on them
// A measured load prints "measuring" when its warm-up ends, and ends with one line of JSON.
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
        case "consistent":
            return await ConsistentBench.Run(arguments);
        case "transactions":
            return await TransactionsBench.Run(arguments);
        case "dynamodb":
            return await TablesBench.Run(arguments);
        case "peers":
            return await PeersBench.Run(arguments);
        case "journal":
            return await JournalBench.Run(arguments);
        case "journal-projection":
            return await CounterProjection.Run(arguments);
        case "journal-load":
            return await CounterLoad.Run(arguments);
        case "skeleton":
            return await SkeletonNode.Run(arguments);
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
          {ConsistentBench.Usage}
          {TransactionsBench.Usage}
          {TablesBench.Usage}
          {PeersBench.Usage}
          {JournalBench.Usage}
          {CounterLoad.Usage}
          {CounterProjection.Usage}
          {SkeletonNode.Usage}
          skeleton --role client --nodes HOST:PORT,...
        A measured load also takes
        {LoadPlan.Usage}
        """);
    return 2;
}
