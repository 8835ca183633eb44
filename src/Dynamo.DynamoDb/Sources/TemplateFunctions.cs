using System.Text.RegularExpressions;
using YamlDotNet.RepresentationModel;

namespace Dynamo.DynamoDb;

/// <summary>Evaluates the functions of a CloudFormation template that need no deployment: Ref, Sub and Join.</summary>
/// <param name="file">The template's file.</param>
/// <param name="parameters">Its <c>Parameters</c> section, or null.</param>
internal sealed partial class TemplateFunctions(YamlDocument file, YamlNode? parameters)
{
    private const string NoValue = "AWS::NoValue";
    private const int MaxTextLength = 4096;

    /// <summary>Returns the result of a function, null for <c>AWS::NoValue</c>, or any other value unchanged.</summary>
    /// <exception cref="SourceException">The value is known only in a deployment.</exception>
    public YamlNode? Resolve(string property, YamlNode node) => Resolve(node, new Use(property, node), 0);

    private YamlNode? Resolve(YamlNode node, Use use, int depth)
    {
        file.Visit(use.At, depth);
        var result = YamlDocument.FunctionOf(node) switch
        {
            null => node,
            ("Ref", YamlScalarNode { Value: NoValue }) => null,
            ("Ref", YamlScalarNode { Value: { } name }) => ValueOf(name, use),
            ("Fn::Sub", YamlScalarNode { Value: { } text }) => Substitute(text, null),
            ("Fn::Sub", YamlSequenceNode { Children: [YamlScalarNode { Value: { } text }, var variables] }) =>
                Substitute(text, variables),
            ("Fn::Join", YamlSequenceNode { Children: [var separator, var list] })
                when Resolve(list, use, depth + 1) is YamlSequenceNode parts =>
                new YamlScalarNode(string.Join(Text(separator), parts.Children.Where(HasValue).Select(Text))),
            var (name, _) => throw Unknown(use, $"{name}, which is not evaluated", "Replace it with its value."),
        };
        return YamlDocument.TextOf(result) switch
        {
            { Length: > MaxTextLength } => throw file.Error(use.At, $"The value of {use.Property} is too long."),
            { } text when text.Contains("{{resolve:", StringComparison.Ordinal) =>
                throw Unknown(use, "a dynamic reference", "Replace it with its value."),
            _ => result,
        };

        bool HasValue(YamlNode part) => Resolve(part, use, depth + 1) is not null;

        string Text(YamlNode part) => YamlDocument.TextOf(Resolve(part, use, depth + 1))
            ?? throw file.Error(use.At, $"A function in {use.Property} has an argument that is not a string.");

        YamlScalarNode Substitute(string text, YamlNode? variables) => new(Variable().Replace(text, match =>
            match.Groups[1].Value is var name && name is ['!', .. var literal]
                ? $"${{{literal}}}"
                : Text(file.Member(variables, name.Trim()) ?? ValueOf(name.Trim(), use))));
    }

    private YamlNode ValueOf(string name, Use use)
    {
        if (PseudoParameter(name) is { } pseudo) return new YamlScalarNode(pseudo);
        var quoted = FileMessages.Quote(name);
        var parameter = file.Member(parameters, name)
            ?? throw Unknown(use, $"{quoted}, which is not a parameter", "Replace it with its value.");
        var type = YamlDocument.TextOf(file.Member(parameter, "Type")) ?? "";
        if (type.StartsWith("AWS::SSM::Parameter::Value", StringComparison.Ordinal))
            throw Unknown(use, $"the parameter {quoted}, which Systems Manager stores", "Make it a String.");
        var value = YamlDocument.TextOf(file.Member(parameter, "Default"))
            ?? throw Unknown(use, $"the parameter {quoted}, which has no default", "Give it a Default.");
        return type == "CommaDelimitedList" || type.StartsWith("List<", StringComparison.Ordinal)
            ? new YamlSequenceNode(value.Split(',').Select(static part => new YamlScalarNode(part.Trim())))
            : new YamlScalarNode(value);
    }

    private static string? PseudoParameter(string name) => name switch
    {
        "AWS::StackName" => "local",
        "AWS::Region" => TableDefinition.DefaultRegion,
        "AWS::AccountId" => TableDefinition.Account,
        "AWS::Partition" => "aws",
        _ => null,
    };

    private SourceException Unknown(Use use, string subject, string remedy) =>
        file.Error(use.At, $"{use.Property} depends on {subject}. {remedy}");

    [GeneratedRegex(@"\$\{([^}]*)\}")]
    private static partial Regex Variable();

    // The outermost function, whose line an error names.
    private sealed record Use(string Property, YamlNode At);
}
