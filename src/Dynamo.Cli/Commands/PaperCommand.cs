using System.CommandLine;
using Dynamo.Cli.Paper;
using Dynamo.Simulation;
using Dynamo.Simulation.Tables;
using Spectre.Console;

namespace Dynamo.Cli.Commands;

internal static class PaperCommand
{
    private const string Everything = "all";

    private const string Summary = "Reproduce the Dynamo paper's measurements and compare them with the published results.";

    private static readonly string Details = $"""
        Experiments:
        {string.Join('\n', Simulations.Experiments.Select(static e => $"  {e.Name,-7} {e.Sentence}"))}

        The experiments use the real coordinators, replicas and placement, in virtual time where they need 200 nodes or
        specific latencies. The same seed gives the same results. Each writes NAME.csv and NAME.svg to --out.

        Examples:
          dynamo paper fig8
          dynamo paper pbs --seed 7 --out /tmp/paper
          dynamo paper all --json

        Exit codes:
          0  the paper's claims hold
          1  a claim does not hold, or the files could not be written
        """;

    private static readonly Argument<string> Name = new("experiment")
    {
        Description = $"{string.Join(", ", Simulations.Experiments.Select(static e => e.Name))}, "
            + $"or {Everything} for those from the papers.",
    };

    private static readonly Option<string> Out =
        Valued<string>("--out", "DIR", "The directory for the .csv and .svg files. It is created if necessary.")
            .WithDefault("./paper");

    private static readonly Option<ulong> Seed = Valued<ulong>("--seed", "The random seed.").WithDefault(1UL);

    public static Command Create(Session session)
    {
        var command = new DocumentedCommand("paper", Summary, Details, contactsNodes: false) { Name, Out, Seed };
        command.SetAction(parse =>
        {
            var name = parse.GetValue(Name)!;
            var experiments = name == Everything
                ? PaperExperiment.All
                : [Simulations.FindExperiment(name)
                    ?? throw UsageError($"There is no experiment {name}; --help lists them.")];
            var holds = true;
            foreach (var experiment in experiments)
            {
                var report = experiment.Run(parse.GetValue(Seed));
                var files = PaperFiles.Write(report, parse.GetValue(Out)!);
                if (session.WantsJson(parse)) session.Terminal.Json(Document(report, files));
                else Show(session.Terminal, experiment, report, files);
                holds &= report.Holds;
            }

            return holds ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    private static void Show(Terminal terminal, PaperExperiment experiment, PaperReport report, (string Csv, string Svg) files)
    {
        terminal.Text.WriteLine($"{report.Name}: {experiment.Sentence}; seed {report.Seed}");
        foreach (var setting in report.Setting) terminal.Text.WriteLine($"  {setting}");
        var table = new Table().RoundedBorder().AddColumns("", "published", "ours");
        foreach (var line in report.Comparisons)
            table.AddRow(Markup.Escape(line.What), Markup.Escape(line.Published), Markup.Escape(line.Ours));
        terminal.Pretty.Write(table);
        terminal.Text.WriteLine(report.Sentence);
        terminal.Text.WriteLine($"Written: {files.Csv}, {files.Svg}");
    }

    private static object Document(PaperReport report, (string Csv, string Svg) files) => new
    {
        report.Name,
        report.Seed,
        report.Setting,
        report.Comparisons,
        report.Sentence,
        report.Holds,
        files.Csv,
        files.Svg,
    };
}
