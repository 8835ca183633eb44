using System.CommandLine;
using Dynamo.Platform;
using Dynamo.Simulation;
using Dynamo.Simulation.Tables;

namespace Dynamo.Cli.Commands;

internal static class SimulateCommand
{
    private const string Summary = "Run a deterministic simulation with injected faults, and check the results.";

    private const string Details = """
        The real state machines run on a simulated network, disks and clocks. Each run prints its generated environment,
        any violations, and one line of JSON. The same seed always produces the same run and hash.

        Examples:
          dynamo simulate --seed 7
          dynamo simulate --seed 7 --profile partition --trace
          dynamo simulate --seed 1 --seeds 10000              run a batch, and report each failing seed
          dynamo simulate --profile hint-storm                measure how 20,000 hints affect clients, in virtual time
          dynamo simulate --mutants                           list the bugs that can be injected
          dynamo simulate --mutant reuse-dots                 try seeds until one detects the bug
          dynamo simulate --mutant reuse-dots --seed 3 --seeds 1 --trace

        Exit codes:
          0    no violations
          127  crash
          128  liveness violation: something did not complete after all faults had healed
          129  safety violation
        """;

    private static readonly Option<ulong> Seed = Valued<ulong>("--seed", "The random seed.").WithDefault(1UL);

    private const int SeedsForMutant = 200;

    private static readonly Option<int?> Seeds = Valued<int?>(
        "--seeds",
        "The number of seeds to run, starting at --seed. "
        + $"Default: 1, or with --mutant up to {SeedsForMutant} until one detects it.");

    private static readonly Option<int?> Nodes =
        Valued<int?>("--nodes", "The number of nodes, 3 to 1000. Default: random.");

    private static readonly Option<int?> Ops =
        Valued<int?>("--ops", "The number of client operations. Default: random.");

    private static readonly Option<int> LongValues = Valued<int>(
        "--long-values", "BYTES",
        "Give one value in eight up to this many bytes, at most 1000000. "
        + "Large values are stored separately from their keys.");

    private static readonly Option<int> RoundTrip = Valued<int>(
        "--round-trip", "MILLISECONDS",
        "Spread the nodes over three regions with this round-trip time between them, at most 10000.");

    private static readonly Option<string?> Bug = Valued<string?>("--mutant", "NAME", "Inject a bug; see --mutants.");

    private static readonly Option<bool> Trace = Flag("--trace", "Print every event.");

    private static readonly Option<bool> Bugs =
        Flag("--mutants", "List the bugs that can be injected, and the profile that detects each.");

    private static readonly Option<string?> Profile = Valued<string?>(
        "--profile", "NAME",
        $"The fault profile: {string.Join(' ', Simulations.Profiles.Select(static p => p.Name))}. "
        + "Default: swarm, or the mutant's own profile.");

    public static Command Create(Session session)
    {
        var command = new DocumentedCommand("simulate", Summary, Details, contactsNodes: false) { Seed, Seeds, Nodes, Ops, LongValues, RoundTrip, Profile, Bug, Trace, Bugs };
        command.SetAction(parse =>
            parse.GetValue(Bugs) ? ListBugs(session.Terminal, session.WantsJson(parse)) : Run(session.Terminal, parse));
        return command;
    }

    private static int ListBugs(Terminal terminal, bool asJson)
    {
        var mutants = Simulations.Bugs.Select(static bug => new { bug.Name, bug.Profile, Description = bug.Sentence });
        if (asJson) terminal.Json(new { Mutants = mutants });
        else foreach (var bug in mutants) terminal.Text.WriteLine($"{bug.Name,-24} {bug.Profile,-12} {bug.Description}");
        return ExitCode.Success;
    }

    private static int Run(Terminal terminal, ParseResult parse)
    {
        var bug = parse.GetValue(Bug) is { } name
            ? Simulations.FindBug(name) ?? throw UsageError($"There is no mutant {name}; --mutants lists them.")
            : null;
        var wanted = parse.GetValue(Profile) ?? bug?.Profile ?? "swarm";
        var profile = Simulations.FindProfile(wanted)
            ?? throw UsageError($"There is no profile {wanted}; --help lists them.");
        if (bug is not null && profile.Name != bug.Profile
            && (bug.Profile is Simulations.Tables or Simulations.Regions or Simulations.Offsite or Simulations.Vectors
                || profile.Name is Simulations.Regions or Simulations.Offsite or Simulations.Vectors
                    or Simulations.Triggers))
            throw UsageError($"The mutant {bug.Name} needs the profile {bug.Profile}.");
        if (parse.GetValue(Nodes) is < 3 or > 1000) throw UsageError("There must be 3 to 1000 nodes.");
        if (parse.GetValue(Ops) is < 1) throw UsageError("There must be at least one operation.");
        if (parse.GetValue(Seeds) < 1) throw UsageError("There must be at least one seed.");
        if (parse.GetValue(LongValues) is < 0 or > 1_000_000) throw UsageError("--long-values must be 0 to 1000000 bytes.");
        if (parse.GetValue(RoundTrip) is < 0 or > 10_000) throw UsageError("--round-trip must be 0 to 10000 milliseconds.");
        var first = parse.GetValue(Seed);
        SimulationEnvironment Draw(ulong seed) =>
            Simulations.Generate(seed, profile, parse.GetValue(Nodes), parse.GetValue(Ops)) with
            {
                LongValues = parse.GetValue(LongValues), RoundTrip = TimeSpan.FromMilliseconds(parse.GetValue(RoundTrip)),
            };
        var count = parse.GetValue(Seeds) ?? 1;
        if (bug is not null && parse.GetValue(Seeds) is null && !parse.GetValue(Trace)) return RunUntilDetected(terminal, first, Draw, bug);
        return count == 1
            ? RunOne(terminal, Draw(first), bug, parse.GetValue(Trace))
            : RunBatch(terminal, first, count, Draw, bug);
    }

    // Tries seeds until one detects the bug, then reruns that seed with the usual output.
    private static int RunUntilDetected(Terminal terminal, ulong first, Func<ulong, SimulationEnvironment> generate, PlantedBug bug)
    {
        for (var seed = first; seed < first + SeedsForMutant; seed++)
            if (Simulations.Run(generate(seed), bug.Name).ExitCode != SimulationReport.Clean)
                return RunOne(terminal, generate(seed), bug, trace: false);
        terminal.Text.WriteLine($"{bug.Name} was not caught by the seeds {first} to {first + SeedsForMutant - 1}.");
        return ExitCode.Success;
    }

    private static int RunOne(Terminal terminal, SimulationEnvironment environment, PlantedBug? bug, bool trace)
    {
        if (!trace)
            foreach (var line in environment.Describe()) terminal.Text.WriteLine(line);
        using var traceWriter = trace ? new StreamWriter(UnicodeConsole.OpenOutput(), bufferSize: 1 << 16) : null;
        var report = Simulations.Run(environment, bug?.Name, traceWriter);
        traceWriter?.Flush();
        foreach (var finding in report.Findings) terminal.Text.WriteLine(finding);
        if (report.LostToLastWriteWins is { } lost)
            terminal.Text.WriteLine(
                $"last-write-wins: {lost} of {report.AcknowledgedByLastWriteWins} acknowledged adds are lost; "
                + $"siblings: {report.Verdict.Lost} of {report.Acknowledged}");
        foreach (var line in report.Storm?.Describe() ?? []) terminal.Text.WriteLine(line);
        if (report.Destroyed > 0)
            terminal.Text.WriteLine($"faults destroyed every durable copy of {report.Destroyed} versions");
        terminal.Text.WriteLine(report.ToJson());
        return report.ExitCode;
    }

    private static int RunBatch(
        Terminal terminal, ulong first, int count, Func<ulong, SimulationEnvironment> generate, PlantedBug? bug)
    {
        var batch = new SimulationBatch(first);
        for (var i = 0; i < count; i++)
        {
            var report = Simulations.Run(generate(first + (ulong)i), bug?.Name);
            batch.Add(report);
            if (report.ExitCode == SimulationReport.Clean) continue;
            terminal.Text.WriteLine($"seed {report.Environment.Seed}: exit {report.ExitCode}");
            foreach (var finding in report.Findings.Take(5)) terminal.Text.WriteLine($"  {finding}");
        }

        terminal.Text.WriteLine(batch.ToJson());
        return batch.ExitCode;
    }
}
