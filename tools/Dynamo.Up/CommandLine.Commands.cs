using System.CommandLine;
using Dynamo.Cli.Commands;

namespace Dynamo.Cli;

internal static partial class CommandLine
{
    private const string NodeDirectory = "../../../../../src/Dynamo.Node/bin/Release/net10.0";

    private static Command[] Commands(Session session) =>
        [UpCommand.Create(session, Path.GetFullPath(NodeDirectory, AppContext.BaseDirectory))];
}
