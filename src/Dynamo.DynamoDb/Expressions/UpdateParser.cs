using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>Parses an update expression.</summary>
/// <remarks>
/// <code>
/// update  = clause { clause }
/// clause  = SET path "=" sum { "," … } | REMOVE path { "," … } | ( ADD | DELETE ) path value { "," … }
/// sum     = operand [ ( "+" | "-" ) operand ]
/// operand = "(" sum ")" | function "(" operand { "," operand } ")" | value | path
/// </code>
/// </remarks>
internal sealed class UpdateParser(string text, Placeholders placeholders)
    : ExpressionParser("UpdateExpression", text, placeholders, Keywords)
{
    /// <summary>The most arithmetic operators and function calls in one expression.</summary>
    public const int MaxOperators = 300;

    // In the order of UpdateKind.
    private static readonly string[] Keywords = ["SET", "REMOVE", "ADD", "DELETE"];

    private readonly PathTree _paths = new();
    private int _operators;

    public Update Parse()
    {
        var actions = ImmutableArray.CreateBuilder<UpdateAction>();
        var clauses = new HashSet<UpdateKind>();
        while (!IsAtEnd)
        {
            var kind = ParseKeyword();
            if (!clauses.Add(kind))
            {
                Report(ExpressionFault.RepeatedClause,
                    $"The \"{Keywords[(int)kind]}\" section can only be used once in an update expression;");
            }

            do actions.Add(ParseAction(kind));
            while (Accept(","));
        }

        if (_operators > MaxOperators)
            Report(ExpressionFault.Limit, $"The expression contains too many operators; operator count: {_operators}");
        Finish();
        return new Update(actions.DrainToImmutable(), _paths, isLegacy: false);
    }

    private static string LongName(AttributeType type) => type switch
    {
        AttributeType.S => "STRING",
        AttributeType.N => "NUMBER",
        AttributeType.B => "BINARY",
        AttributeType.BOOL => "BOOLEAN",
        AttributeType.L => "LIST",
        AttributeType.M => "MAP",
        _ => type.ToString(),
    };

    private UpdateKind ParseKeyword()
    {
        for (var i = 0; i < Keywords.Length; i++)
        {
            if (Accept(Keywords[i])) return (UpdateKind)i;
        }

        throw SyntaxError();
    }

    private UpdateAction ParseAction(UpdateKind kind)
    {
        var path = ParseTarget(_paths);
        if (kind == UpdateKind.Remove) return new UpdateAction(kind, path, null);
        if (kind == UpdateKind.Set)
        {
            Expect("=");
            return new UpdateAction(kind, path, ParseSum());
        }

        var operand = ParseValue();
        var type = operand.Value.Type;
        if (!type.IsSet() && !(kind == UpdateKind.Add && type == AttributeType.N))
        {
            var keyword = Keywords[(int)kind];
            Report(ExpressionFault.OperandType, "Incorrect operand type for operator or function; "
                + $"operator: {keyword}, operand type: {LongName(type)}, typeSet: ALLOWED_FOR_{keyword}_OPERAND");
        }

        return new UpdateAction(kind, path, operand);
    }

    private Operand ParseSum()
    {
        var left = ParseOperand();
        if (!IsAt("+") && !IsAt("-")) return left;
        var symbol = Take();
        var right = ParseOperand();
        _operators++;
        CheckTypes(symbol, [left, right], static type => type == AttributeType.N);
        return new Arithmetic(left, right, isSubtraction: symbol == "-");
    }

    private Operand ParseOperand()
    {
        if (IsAt("(")) return ParseGroup(ParseSum);
        if (IsAtCall) return ParseCall();
        return IsAtValue ? ParseValue() : ParsePath();
    }

    // After recording an error, this returns any operand, since the result is never evaluated.
    private Operand ParseCall()
    {
        var name = Take();
        var operands = ParseList(ParseOperand);
        _operators++;
        switch (name)
        {
            case "if_not_exists":
                CheckCount(name, operands, 2);
                CheckIsPath(name, operands[0]);
                return new IfNotExists(operands[0], operands[^1]);
            case "list_append":
                CheckCount(name, operands, 2);
                CheckTypes(name, operands.AsSpan(), static type => type == AttributeType.L);
                return new ListAppend(operands[0], operands[^1]);
            case "size" or "attribute_exists" or "attribute_not_exists" or "attribute_type"
                or "begins_with" or "contains":
                Report(ExpressionFault.UnknownFunction,
                    $"The function is not allowed in an update expression; function: {name}");
                return operands[0];
            default:
                ReportUnknownFunction(name);
                return operands[0];
        }
    }
}
