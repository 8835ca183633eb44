using System.Buffers;

namespace Dynamo.DynamoDb;

/// <summary>The lexical classes of an expression.</summary>
internal enum TokenKind
{
    /// <summary>An attribute name, a function name or a keyword.</summary>
    Word,

    /// <summary>A name placeholder, such as <c>#n</c>.</summary>
    Name,

    /// <summary>A value placeholder, such as <c>:v</c>.</summary>
    Value,

    Digits,

    /// <summary>An operator, punctuation, or any other character, which the parser then rejects.</summary>
    Symbol,

    End,
}

/// <summary>A token, and its offsets in the expression.</summary>
internal readonly record struct Token(TokenKind Kind, int Start, int End);

/// <summary>Splits an expression into tokens. It accepts any text.</summary>
internal static class Lexer
{
    private static readonly SearchValues<char> WordCharacters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_");

    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789");

    private static readonly SearchValues<char> Whitespace = SearchValues.Create(" \t\r\n");

    /// <summary>Returns the tokens, of which the last is <see cref="TokenKind.End"/>.</summary>
    public static List<Token> Tokenize(string text)
    {
        var tokens = new List<Token>();
        for (var at = Skip(text, 0, Whitespace); at < text.Length; at = Skip(text, tokens[^1].End, Whitespace))
            tokens.Add(TokenAt(text, at));
        tokens.Add(new Token(TokenKind.End, text.Length, text.Length));
        return tokens;
    }

    /// <summary>Returns whether the whole text is one token of the given kind.</summary>
    public static bool IsToken(string text, TokenKind kind) =>
        text.Length > 0 && TokenAt(text, 0) == new Token(kind, 0, text.Length);

    private static Token TokenAt(string text, int at)
    {
        var first = text[at];
        if (char.IsAsciiLetter(first)) return new Token(TokenKind.Word, at, Skip(text, at, WordCharacters));
        if (char.IsAsciiDigit(first)) return new Token(TokenKind.Digits, at, Skip(text, at, Digits));
        if (first is '#' or ':' && Skip(text, at + 1, WordCharacters) is var end && end > at + 1)
            return new Token(first == '#' ? TokenKind.Name : TokenKind.Value, at, end);
        var isPair = text.AsSpan(at) is ['<', '=' or '>', ..] or ['>', '=', ..] || char.IsSurrogatePair(text, at);
        return new Token(TokenKind.Symbol, at, at + (isPair ? 2 : 1));
    }

    private static int Skip(string text, int at, SearchValues<char> characters) =>
        text.AsSpan(at).IndexOfAnyExcept(characters) is >= 0 and var length ? at + length : text.Length;
}
