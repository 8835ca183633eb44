using Dynamo.Simulation.Tests;

if (args is ["explore", .. var options]) return Explorer.Run(options, Console.Out);

// The child process of DeterminismTests: prints the hash of one run.
Console.WriteLine(Runs.Of(args[0], ulong.Parse(args[1])).Hash);
return 0;
