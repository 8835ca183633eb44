using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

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

/// <summary>The commands for one kind of task, which are a section of <c>dynamo --help</c>.</summary>
internal sealed record CommandGroup(string Title, Command[] Commands)
{
    public override string ToString() =>
        $"{Title}:\n{string.Concat(Commands.Select(static command => $"  {command.Name,-14}{command.Description}\n"))}";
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
        var (command, output) = (parseResult.CommandResult.Command, parseResult.InvocationConfiguration.Output);
        using var standard = new StringWriter { NewLine = "\n" };
        parseResult.InvocationConfiguration.Output = standard;
        var result = standardHelp.Invoke(parseResult);
        parseResult.InvocationConfiguration.Output = output;

        // The root's details replace its last section, which lists all commands without groups.
        var sections = standard.ToString().Split("\n\n", StringSplitOptions.RemoveEmptyEntries);
        if (command is RootCommand) output.WriteLine(string.Join("\n\n", [.. sections[..^1], rootDetails]));
        else output.Write(standard);
        if (command is DocumentedCommand documented) output.WriteLine(documented.Details);
        return result;
    }
}
