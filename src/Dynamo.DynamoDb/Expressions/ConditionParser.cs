using System.Collections.Immutable;

namespace Dynamo.DynamoDb;

/// <summary>Parses a condition, filter or key condition expression.</summary>
/// <remarks>
/// <code>
/// or         = and { OR and }
/// and        = not { AND not }
/// not        = NOT not | comparison
/// comparison = primary [ comparator primary | BETWEEN primary AND primary | IN "(" primary { "," primary } ")" ]
/// primary    = "(" or ")" | function "(" primary { "," primary } ")" | value | path
/// </code>
/// Parentheses can enclose a condition or an operand. The rules therefore return either, and their callers check which
/// they got, so the parser never backtracks.
/// </remarks>
internal sealed class ConditionParser(string parameter, string text, Placeholders placeholders)
    : ExpressionParser(parameter, text, placeholders, Keywords)
{
    public const int MaxInOperands = 100;

    private static readonly string[] Keywords = ["AND", "OR", "NOT", "BETWEEN", "IN"];

    public static readonly (string Symbol, PredicateKind Kind)[] Comparators =
    [
        ("=", PredicateKind.Equal), ("<>", PredicateKind.NotEqual),
        ("<", PredicateKind.Less), ("<=", PredicateKind.LessOrEqual),
        (">", PredicateKind.Greater), (">=", PredicateKind.GreaterOrEqual),
    ];

    // These stand in for invalid nodes. An error has then been recorded, so they are never evaluated.
    private static readonly Constant InvalidOperand = new(AttributeValue.Null);
    private static readonly Predicate InvalidCondition = new(PredicateKind.Exists, [InvalidOperand]);

    public Condition Parse()
    {
        var condition = AsCondition(ParseOr());
        Finish();
        return condition;
    }

    private ExpressionNode ParseOr() => ParseJunction(isOr: true);

    private ExpressionNode ParseJunction(bool isOr)
    {
        var keyword = isOr ? "OR" : "AND";
        var first = ParsePart();
        if (!IsAt(keyword)) return first;
        var parts = ImmutableArray.CreateBuilder<Condition>();
        parts.Add(AsCondition(first));
        while (Accept(keyword)) parts.Add(AsCondition(ParsePart()));
        return new Junction(parts.DrainToImmutable(), isOr);

        ExpressionNode ParsePart() => isOr ? ParseJunction(isOr: false) : ParseNot();
    }

    private ExpressionNode ParseNot() =>
        Accept("NOT") ? new Negation(AsCondition(Nested(ParseNot))) : ParseComparison();

    private ExpressionNode ParseComparison()
    {
        var first = ParsePrimary();
        if (IsAt("BETWEEN")) return ParseBetween(AsOperand(first));
        if (IsAt("IN")) return ParseIn(AsOperand(first));
        foreach (var (symbol, kind) in Comparators)
        {
            if (!IsAt(symbol)) continue;
            var left = AsOperand(first);
            Expect(symbol);
            ImmutableArray<Operand> operands = [left, ParseOperand()];
            CheckDistinct(symbol, operands);
            if (kind is not (PredicateKind.Equal or PredicateKind.NotEqual))
                CheckTypes(symbol, operands.AsSpan(), AttributeTypes.IsOrdered);
            return new Predicate(kind, operands);
        }

        return first;
    }

    private Predicate ParseBetween(Operand subject)
    {
        Expect("BETWEEN");
        var lower = ParseOperand();
        Expect("AND");
        var upper = ParseOperand();
        ImmutableArray<Operand> operands = [subject, lower, upper];
        CheckTypes("BETWEEN", operands.AsSpan(), AttributeTypes.IsOrdered);
        if (lower is Constant low && upper is Constant high) CheckBounds(low.Value, high.Value);
        return new Predicate(PredicateKind.Between, operands);
    }

    private Predicate ParseIn(Operand subject)
    {
        Expect("IN");
        var candidates = ParseList(ParseOperand);
        if (candidates.Length > MaxInOperands)
        {
            Report(ExpressionFault.Limit,
                $"The IN operator is provided with too many operands; number of operands: {candidates.Length}");
        }

        return new Predicate(PredicateKind.In, [subject, .. candidates]);
    }

    private Operand ParseOperand() => AsOperand(ParsePrimary());

    private ExpressionNode ParsePrimary()
    {
        if (IsAt("(")) return ParseGroup(ParseOr);
        if (IsAtCall) return ParseCall();
        return IsAtValue ? ParseValue() : ParsePath();
    }

    private ExpressionNode ParseCall()
    {
        var name = Take();
        var operands = ParseList(ParseOperand);
        switch (name)
        {
            case "size":
                CheckCount(name, operands, 1);
                CheckTypes(name, [operands[0]],
                    static type => type is not (AttributeType.N or AttributeType.BOOL or AttributeType.NULL));
                return new SizeOf(operands[0]);
            case "attribute_exists" or "attribute_not_exists":
                CheckCount(name, operands, 1);
                CheckIsPath(name, operands[0]);
                var kind = name == "attribute_exists" ? PredicateKind.Exists : PredicateKind.NotExists;
                return new Predicate(kind, operands);
            case "attribute_type":
                if (CheckBinary(name, operands)) CheckTypeName(name, operands[1]);
                return new Predicate(PredicateKind.HasType, operands);
            case "begins_with":
                CheckBinary(name, operands);
                CheckTypes(name, operands.AsSpan(), static type => type is AttributeType.S or AttributeType.B);
                return new Predicate(PredicateKind.BeginsWith, operands);
            case "contains":
                CheckBinary(name, operands);
                return new Predicate(PredicateKind.Contains, operands);
            case "if_not_exists" or "list_append":
                Report(ExpressionFault.UnknownFunction,
                    $"The function is not allowed in a condition expression; function: {name}");
                return InvalidCondition;
            default:
                ReportUnknownFunction(name);
                return InvalidCondition;
        }
    }

    private Condition AsCondition(ExpressionNode node)
    {
        if (node is Condition condition) return condition;
        if (node is not SizeOf) throw SyntaxError();
        ReportMisuse("size");
        return InvalidCondition;
    }

    private Operand AsOperand(ExpressionNode node)
    {
        if (node is Operand operand) return operand;
        if (node is not Predicate { IsFunction: true } function) throw SyntaxError();
        ReportMisuse(function.Name);
        return InvalidOperand;
    }

    private void ReportMisuse(string function) => Report(ExpressionFault.MisusedFunction,
        $"The function is not allowed to be used this way in an expression; function: {function}");

    private bool CheckBinary(string function, ImmutableArray<Operand> operands)
    {
        if (!CheckCount(function, operands, 2)) return false;
        CheckDistinct(function, operands);
        return true;
    }

    private void CheckDistinct(string function, ImmutableArray<Operand> operands)
    {
        if (IsOutranked(ExpressionFault.RepeatedOperand)) return;
        if (operands is not [DocumentPath first, DocumentPath second] || !first.IsSameAs(second)) return;
        Report(ExpressionFault.RepeatedOperand, "The first operand must be distinct from the remaining operands "
            + $"for this operator or function; operator: {function}, first operand: {first}");
    }

    private void CheckBounds(AttributeValue lower, AttributeValue upper)
    {
        if (IsOutranked(ExpressionFault.OperandType)) return;
        if (lower.Type == upper.Type && AttributeValue.Compare(lower, upper) <= 0) return;
        var requirement = lower.Type == upper.Type
            ? "upper bound to be greater than or equal to lower bound"
            : "same data type for lower and upper bounds";
        Report(ExpressionFault.OperandType, $"The BETWEEN operator requires {requirement}; "
            + $"lower bound operand: AttributeValue: {lower}, upper bound operand: AttributeValue: {upper}");
    }

    private void CheckTypeName(string function, Operand operand)
    {
        if (operand is not Constant { Value: { Type: AttributeType.S } name })
        {
            ReportType(function, operand.KnownType?.ToString() ?? "{NS,SS,L,BS,N,M,B,BOOL,NULL,S}");
        }
        else if (AttributeTypes.Named(name.Bytes.Span) is null && !IsOutranked(ExpressionFault.OperandType))
        {
            Report(ExpressionFault.OperandType, $"Invalid attribute type name found; type: {name.AsString()}, "
                + "valid types: {B,NULL,SS,BOOL,L,BS,N,NS,S,M}");
        }
    }
}
