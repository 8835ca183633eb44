using System.CommandLine;

namespace Dynamo.Cli.Commands;

/// <summary>The options that name a table of the DynamoDB API.</summary>
internal static class TableOptions
{
    /// <summary>Returns an option whose value must be a valid table name.</summary>
    public static Option<string?> Name(string option, string description)
    {
        var name = new Option<string?>(option) { Description = description, HelpName = "TABLE" };
        name.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !IsName(token.Value))
                result.AddError($"{option} must be a table's name: 3 to 255 letters, digits, '_', '-' and '.'.");
        });
        return name;
    }

    public static bool IsName(string name) =>
        name.Length is >= 3 and <= 255 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.');
}
