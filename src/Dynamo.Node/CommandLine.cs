using Dynamo.Actors;

namespace Dynamo.Node;

/// <summary>The parsed command-line arguments.</summary>
internal sealed record CommandLine(string? Config, IReadOnlyList<string> Assignments, bool Check, bool Json, bool Reference, bool Help)
{
    public const string HelpText = """
        dynamo-node [--config FILE] [-D key=value]... [--check]: one node of a Dynamo cluster.

          --config FILE   a HOCON file (--config may be omitted); config/node.conf explains the settings that every node needs
          -D key=value    one setting, such as -D dynamo.node.name=node1; overrides the file
          --check         validate the configuration and exit
          --json          with --check: print the parsed configuration as JSON
          --reload        reload the node that listens at $DYNAMO_RELOAD_SOCKET, and exit with its result
          --reference     print every setting with its unit, range and default
          --service LOG   run as a Windows service that logs to the file LOG; see docs/operations/windows.md

        For a DynamoDB endpoint for development and tests, see 'dynamo-node local --help'.
        SIGHUP reloads credentials and some other settings from FILE; see docs/operations/reload.md.
        Set OTEL_EXPORTER_OTLP_ENDPOINT to export traces; see docs/reference/traces.md.

        Exits with 0 after SIGTERM or Ctrl-C, once in-flight requests have completed (a second signal exits immediately),
         2: invalid configuration, 3: port in use, 4: the data directory or the SQLite library cannot be used.
        """;

    /// <summary>The text printed when the program is started without any configuration.</summary>
    public const string FirstSteps = """
        A node must be configured with its name and its cluster. To get started:

          dynamo up                               a whole cluster on this machine; from a checkout: ./build.sh up
          dynamo-node local                       a DynamoDB endpoint for development and tests
          dynamo-node --config config/node.conf   one node; the file explains the settings that every node needs
          dynamo-node --help                      all options

        In a checkout, run dynamo-node as: dotnet run --project src/Dynamo.Node --
        """;

    /// <summary>The log file if the node runs as a Windows service, otherwise null.</summary>
    public string? ServiceLog { get; init; }

    /// <summary>Whether to reload the running node instead of starting one.</summary>
    public bool Reload { get; init; }

    /// <summary>Parses the arguments.</summary>
    /// <exception cref="ConfigException">An argument is invalid.</exception>
    public static CommandLine Parse(string[] args)
    {
        string? config = null, serviceLog = null;
        var assignments = new List<string>();
        var (check, json, reference, help, reload) = (false, false, false, false, false);
        for (var i = 0; i < args.Length; i++)
        {
            if (args[i] is "--check") check = true;
            else if (args[i] is "--json") json = true;
            else if (args[i] is "--reload") reload = true;
            else if (args[i] is "--reference") reference = true;
            else if (args[i] is "--help" or "-h" or "-?") help = true;
            else if (args[i] is "--config" && i + 1 == args.Length)
                throw new ConfigException(["--config needs a file, such as --config config/node.conf."]);
            else if (args[i] is "-D" && i + 1 == args.Length)
                throw new ConfigException(["-D needs a setting, such as -D dynamo.node.name=node1."]);
            else if (args[i] is "--service" && args[(i + 1)..] is not [[not '-', ..], ..])
                throw new ConfigException([@"--service needs a log file, such as --service C:\dynamo\node.log."]);
            else if (args[i] is "--service") serviceLog = args[++i];
            else if (args[i] is "--config") config = args[++i];
            else if (args[i].StartsWith("--config=", StringComparison.Ordinal)) config = args[i]["--config=".Length..];
            else if (args[i] is "-D") assignments.Add(args[++i]);
            else if (args[i].StartsWith("-D", StringComparison.Ordinal)) assignments.Add(args[i][2..]);
            else if (config is null && args[i] is [not '-', ..] && File.Exists(args[i])) config = args[i];
            else throw new ConfigException([$"{HoconSource.WithoutSecret(args[i])} is not a valid argument; see --help."]);
        }

        if (check && reload) throw new ConfigException(["--check cannot be combined with --reload."]);
        return new CommandLine(config, assignments, check, json, reference, help)
        {
            ServiceLog = serviceLog,
            Reload = reload,
        };
    }
}
