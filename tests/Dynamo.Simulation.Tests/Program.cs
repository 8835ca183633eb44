using Dynamo.Simulation;
using Dynamo.Simulation.Tests;

// The child process of DeterminismTests: prints the hash of one run.
Console.WriteLine(Runs.Of(args[0], ulong.Parse(args[1])).Hash);
