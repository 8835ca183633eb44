using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Dynamo.Chaos;

/// <summary>Prints a command's standard help, followed by more text.</summary>
internal sealed class ExtendedHelpAction(HelpAction usual, string text) : SynchronousCommandLineAction
{
    public static void AddTo(RootCommand command, string text)
    {
        var help = command.Options.OfType<HelpOption>().Single();
        help.Action = new ExtendedHelpAction((HelpAction)help.Action!, text);
    }

    public override int Invoke(ParseResult parseResult)
    {
        var result = usual.Invoke(parseResult);
        parseResult.InvocationConfiguration.Output.WriteLine(text);
        return result;
    }
}
