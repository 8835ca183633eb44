using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>The errors of a syntactically valid expression, in DynamoDB's order of precedence.</summary>
internal enum ExpressionFault
{
    RedundantParentheses,
    UnknownFunction,
    MisusedFunction,
    ReservedWord,
    RepeatedClause,
    UndefinedName,
    UndefinedValue,
    PathOverlap,
    PathConflict,
    Limit,
    OperandCount,
    RepeatedOperand,
    OperandType,
}

/// <summary>The part of a recursive-descent parser that all kinds of expressions share.</summary>
/// <remarks>
/// A syntax error is thrown at once. Other errors are recorded and parsing continues, because a later syntax error, or
/// a later <see cref="ExpressionFault"/> of higher precedence, is the one to report. An instance parses one expression.
/// </remarks>
internal abstract class ExpressionParser
{
    /// <summary>The longest expression, in UTF-8 bytes.</summary>
    public const int MaxBytes = 4096;

    /// <summary>The deepest nesting of parentheses, function calls and NOT, which bounds the stack.</summary>
    public const int MaxDepth = 300;

    private readonly string _parameter;
    private readonly string _text;
    private readonly Placeholders _placeholders;
    private readonly string[] _keywords;
    private readonly List<Token> _tokens;
    private int _position;
    private int _depth;
    private (int Open, int Close) _lastGroup = (-1, -1);
    private (ExpressionFault Fault, string Message)? _error;

    /// <summary>Checks the length of the expression, and splits it into tokens.</summary>
    /// <param name="parameter">The request parameter, for error messages.</param>
    /// <param name="text">The expression.</param>
    /// <param name="placeholders">The request's names and values.</param>
    /// <param name="keywords">The words that are a syntax error in place of a name.</param>
    protected ExpressionParser(string parameter, string text, Placeholders placeholders, string[] keywords)
    {
        _parameter = parameter;
        _text = text;
        _placeholders = placeholders;
        _keywords = keywords;
        if (Encoding.UTF8.GetByteCount(text) is > MaxBytes and var size)
            throw Invalid($"Expression size has exceeded the maximum allowed size; expression size: {size}");
        _tokens = Lexer.Tokenize(text);
        if (IsAtEnd) throw Invalid("The expression can not be empty;");
    }

    protected bool IsAtEnd => _tokens[_position].Kind == TokenKind.End;

    protected bool IsAtValue => _tokens[_position].Kind == TokenKind.Value;

    protected bool IsAtCall => IsAtIdentifier && TextAt(_position + 1) is "(";

    private bool IsAtIdentifier
    {
        get
        {
            foreach (var keyword in _keywords)
            {
                if (IsAt(keyword)) return false;
            }

            return _tokens[_position].Kind == TokenKind.Word;
        }
    }

    /// <summary>Returns whether the current token is a symbol, or a keyword in any letter case.</summary>
    protected bool IsAt(string token) => Ascii.EqualsIgnoreCase(TextAt(_position), token);

    protected bool Accept(string token)
    {
        if (!IsAt(token)) return false;
        _position++;
        return true;
    }

    protected void Expect(string token)
    {
        if (!Accept(token)) throw SyntaxError();
    }

    /// <summary>Rejects remaining input, and then throws the recorded error, if there is one.</summary>
    protected void Finish()
    {
        if (!IsAtEnd) throw SyntaxError();
        if (_error is { } error) throw Invalid(error.Message);
    }

    /// <summary>Records an error, unless one of the same or a higher precedence has been recorded.</summary>
    protected void Report(ExpressionFault fault, string message)
    {
        if (_error is not { } earlier || fault < earlier.Fault) _error = (fault, message);
    }

    /// <summary>Returns the error for the current token, which quotes it together with its two neighbours.</summary>
    protected ApiException SyntaxError()
    {
        var token = IsAtEnd ? "<EOF>" : TextAt(_position).ToString();
        var last = Math.Min(_position + 1, _tokens.Count - 2);
        var near = _text[_tokens[Math.Max(_position - 1, 0)].Start.._tokens[last].End];
        return Invalid($"Syntax error; token: \"{token}\", near: \"{near}\"");
    }

    /// <summary>Runs a rule that can recurse. Every cycle of the grammar must pass through this method.</summary>
    protected T Nested<T>(Func<T> rule)
    {
        if (++_depth > MaxDepth) throw Invalid($"The expression has more than {MaxDepth} nesting levels;");
        var result = rule();
        _depth--;
        return result;
    }

    /// <summary>Parses a rule in parentheses.</summary>
    protected T ParseGroup<T>(Func<T> rule)
    {
        var open = _position;
        Expect("(");
        var result = Nested(rule);
        var close = _position;
        Expect(")");
        if (_lastGroup == (open + 1, close - 1))
            Report(ExpressionFault.RedundantParentheses, "The expression has redundant parentheses;");
        _lastGroup = (open, close);
        return result;
    }

    /// <summary>Parses one or more operands in parentheses, separated by commas.</summary>
    protected ImmutableArray<Operand> ParseList(Func<Operand> rule)
    {
        Expect("(");
        var operands = ImmutableArray.CreateBuilder<Operand>();
        do operands.Add(Nested(rule));
        while (Accept(","));
        Expect(")");
        return operands.DrainToImmutable();
    }

    protected Constant ParseValue()
    {
        if (!IsAtValue) throw SyntaxError();
        var key = Take();
        if (_placeholders.UseValue(key) is { } value) return value;
        Report(ExpressionFault.UndefinedValue,
            $"An expression attribute value used in expression is not defined; attribute value: {key}");
        return new Constant(AttributeValue.Null);
    }

    protected DocumentPath ParsePath()
    {
        var steps = ImmutableArray.CreateBuilder<PathStep>(1);
        steps.Add(ParseName());
        while (IsAt(".") || IsAt("[")) steps.Add(Accept(".") ? ParseName() : ParseIndex());
        if (steps.Count > AttributeValue.MaxLevels)
        {
            Report(ExpressionFault.Limit,
                $"The document path has too many nesting levels; nesting levels: {steps.Count}");
        }

        return new DocumentPath(steps.DrainToImmutable());
    }

    /// <summary>Parses a path that must be disjoint from those in the tree, and adds it.</summary>
    protected DocumentPath ParseTarget(PathTree tree)
    {
        var path = ParsePath();
        if (tree.Add(path) is not { } clash) return path;

        // Placeholders can make a path very long, so it is formatted at most once for each kind of clash.
        var fault = clash.IsOverlap ? ExpressionFault.PathOverlap : ExpressionFault.PathConflict;
        if (IsOutranked(fault)) return path;
        Report(fault, $"Two document paths {(clash.IsOverlap ? "overlap" : "conflict")} with each other; "
            + $"must remove or rewrite one of these paths; path one: {clash.Earlier}, path two: {path}");
        return path;
    }

    /// <summary>Returns whether <see cref="Report"/> would ignore an error, so that it need not be formatted.</summary>
    protected bool IsOutranked(ExpressionFault fault) => _error?.Fault <= fault;

    /// <summary>Returns the text of the current token, and advances.</summary>
    protected string Take() => TextAt(_position++).ToString();

    /// <summary>Returns whether a function has the right number of operands, and records an error if not.</summary>
    protected bool CheckCount(string function, ImmutableArray<Operand> operands, int count)
    {
        if (operands.Length == count) return true;
        Report(ExpressionFault.OperandCount, "Incorrect number of operands for operator or function; "
            + $"operator or function: {function}, number of operands: {operands.Length}");
        return false;
    }

    /// <summary>Records an error for an operand whose type is known and not allowed.</summary>
    protected void CheckTypes(string function, ReadOnlySpan<Operand> operands, Func<AttributeType, bool> isAllowed)
    {
        foreach (var operand in operands)
        {
            if (operand.KnownType is { } type && !isAllowed(type)) ReportType(function, type.ToString());
        }
    }

    protected void CheckIsPath(string function, Operand operand)
    {
        if (operand is DocumentPath) return;
        Report(ExpressionFault.OperandType,
            $"Operator or function requires a document path; operator or function: {function}");
    }

    protected void ReportType(string function, string type) => Report(ExpressionFault.OperandType,
        $"Incorrect operand type for operator or function; operator or function: {function}, operand type: {type}");

    protected void ReportUnknownFunction(string function) =>
        Report(ExpressionFault.UnknownFunction, $"Invalid function name; function: {function}");

    private PathStep ParseName()
    {
        if (_tokens[_position].Kind == TokenKind.Name)
        {
            var key = Take();
            if (_placeholders.UseName(key) is { } name) return PathStep.Member(name);
            Report(ExpressionFault.UndefinedName,
                $"An expression attribute name used in the document path is not defined; attribute name: {key}");
            return PathStep.Member(key);
        }

        if (!IsAtIdentifier) throw SyntaxError();
        var word = Take();
        if (ReservedWords.Contains(word))
            Report(ExpressionFault.ReservedWord, $"Attribute name is a reserved keyword; reserved keyword: {word}");
        return PathStep.Member(word);
    }

    private PathStep ParseIndex()
    {
        Expect("[");
        if (_tokens[_position].Kind != TokenKind.Digits) throw SyntaxError();
        var digits = Take();
        if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var index))
            throw Invalid($"List index is not within the allowable range; index: [{digits}]");
        Expect("]");
        return PathStep.Element(index);
    }

    private ReadOnlySpan<char> TextAt(int position) => _text.AsSpan(_tokens[position].Start.._tokens[position].End);

    private ApiException Invalid(string reason) => ApiException.Validation($"Invalid {_parameter}: {reason}");
}
