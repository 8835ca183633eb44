using System.Text;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Describes a PartiQL statement without its values.</summary>
/// <remarks>
/// A string in double quotes, or one whose quotes a shell has removed, is a valid attribute name. A name is therefore
/// shown only if the statement has it in a place where a value cannot be meant.
/// </remarks>
internal static class StatementText
{
    private static readonly string[] Keywords =
    [
        "SELECT", "INSERT", "UPDATE", "DELETE", "FROM", "INTO", "VALUE", "SET", "REMOVE", "WHERE", "AND", "OR", "NOT",
        "IN", "IS", "BETWEEN", "MISSING", "NULL", "ORDER", "BY", "ASC", "DESC", "RETURNING", "ALL", "MODIFIED", "OLD",
        "NEW",
    ];

    /// <summary>Returns the statement with <c>?</c> for each value, or "" if a quote or comment is open.</summary>
    public static string WithoutValues(string statement)
    {
        var tokens = Split(statement);
        var names = AttributeNames(tokens).ToList();
        var text = new StringBuilder();
        foreach (var (kind, token) in tokens)
        {
            if (text.Length > 0 && text[^1] is not ('.' or '(') && token is not ("." or "," or ")")) text.Append(' ');
            text.Append(kind != "name" || names.Contains(token) ? token : token[0] == '"' ? "\"?\"" : "?");
        }

        return ShownText.Of(text.ToString());
    }

    // A token's kind is "name" for a dotted path, "call" for a function, or else its text in upper case.
    private static List<(string Kind, string Text)> Split(string statement)
    {
        List<(string Kind, string Text)> tokens = [];
        try
        {
            var lexer = new StatementLexer(statement);
            for (; lexer.Kind != StatementToken.End && tokens.Count < ShownText.MaxLength; lexer.Take())
            {
                var text = lexer.Current.ToString();
                if (lexer.Kind is StatementToken.Text or StatementToken.Number
                    || lexer.IsAt("true") || lexer.IsAt("false")) tokens.Add(("?", "?"));
                else if (lexer.Kind == StatementToken.Symbol || Array.Exists(Keywords, lexer.IsAt))
                    tokens.Add((text.ToUpperInvariant(), text));
                else if (tokens is [.., ("name", { Length: < ShownText.MaxLength } path), (".", _)])
                {
                    tokens.RemoveAt(tokens.Count - 1);
                    tokens[^1] = ("name", $"{path}.{text}");
                }
                else tokens.Add((lexer.IsAtCall ? "call" : "name", text));
            }

            return tokens;
        }
        catch (ApiException)
        {
            return [];
        }
    }

    private static IEnumerable<string> AttributeNames(List<(string Kind, string Text)> tokens)
    {
        var clause = "";
        foreach (var (at, (kind, text)) in tokens.Index())
        {
            if (Keywords.Contains(kind)) clause = kind;
            if (kind != "name") continue;
            var (before, after) = (KindAt(at - 1), KindAt(at + 1));
            var isCompared = after is "=" or "<>" or "!=" or "<" or "<=" or ">" or ">=" or "BETWEEN";
            var isFirstArgument = before == "(" && KindAt(at - 2) == "call";

            // Of two names that are compared, either could be the value. The one without quotes is the attribute.
            var isOperand = (isCompared || isFirstArgument) && (KindAt(at + 2) != "name" || text[0] != '"');
            if (clause is "SELECT" or "FROM" or "INTO" or "UPDATE" or "REMOVE" or "BY" || after is "IS" or "["
                || (clause == "SET" ? after == "=" : isOperand || after is "IN" or "NOT")) yield return text;
        }

        string KindAt(int at) => at >= 0 && at < tokens.Count ? tokens[at].Kind : "";
    }
}
