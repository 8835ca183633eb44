using System.CommandLine;

namespace Dynamo.Bench;

/// <summary>An option whose value is a comma-separated selection of names. The default is all of them.</summary>
internal sealed class ListOption : Option<string?>
{
    private readonly IReadOnlyList<string> _names;

    public ListOption(string name, string subject, IReadOnlyList<string> names)
        : base(name)
    {
        _names = names;
        Description = $"Comma-separated {subject}. Default: {string.Join(", ", names)}.";
        HelpName = "LIST";
    }

    /// <summary>Returns the selected names in the given order.</summary>
    public IReadOnlyList<string> Selected(ParseResult parse) =>
        parse.GetValue(this)?.Split(',', StringSplitOptions.TrimEntries) ?? _names;

    /// <summary>Returns a usage error, or null if the selection is valid.</summary>
    public string? Check(ParseResult parse) => Selected(parse).All(_names.Contains)
        ? null
        : $"{Name} is '{parse.GetValue(this)}'; it must be one or more of {string.Join(", ", _names)}.";
}
