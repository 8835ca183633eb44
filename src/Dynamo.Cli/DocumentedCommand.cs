using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;

namespace Dynamo.Cli;

/// <summary>A command whose <c>--help</c> ends with details and examples.</summary>
/// <param name="name">The command's name.</param>
/// <param name="summary">A one-line description, also shown in the parent's help.</param>
/// <param name="details">The text shown after the options.</param>
/// <param name="contactsNodes">Whether the command contacts a node. If not, its help omits the connection options.</param>
internal sealed class DocumentedCommand(string name, string summary, string details, bool contactsNodes = true) : Command(name, summary)
{
    public string Details { get; } = details;

    public bool ContactsNodes { get; } = contactsNodes;
}

/// <summary>Prints the standard help, followed by the command's details and examples.</summary>
/// <remarks>The details cannot go in the description, which the parent prints in its list of commands.</remarks>
internal sealed class DetailedHelpAction(HelpAction standardHelp, string rootDetails, IReadOnlyList<Option> connectionOptions) : SynchronousCommandLineAction
{
    /// <summary>Replaces the root command's help action.</summary>
    public static void Install(RootCommand root, string details, IReadOnlyList<Option> connectionOptions)
    {
        var help = root.Options.OfType<HelpOption>().Single();
        help.Action = new DetailedHelpAction((HelpAction)help.Action!, details, connectionOptions);
        foreach (var alias in (string[])["/h", "/?"]) help.Aliases.Remove(alias);
    }

    public override int Invoke(ParseResult parseResult)
    {
        if (parseResult.CommandResult.Command is DocumentedCommand { ContactsNodes: false })
            foreach (var option in connectionOptions) option.Hidden = true;
        var result = standardHelp.Invoke(parseResult);
        var details = parseResult.CommandResult.Command switch
        {
            RootCommand => rootDetails,
            DocumentedCommand documented => documented.Details,
            _ => null,
        };
        if (details is not null) parseResult.InvocationConfiguration.Output.WriteLine(details);
        return result;
    }
}
