using System.Text;

namespace Dynamo.Core.Tests;

/// <summary>Term filters, against the semantics that pcrepattern(3) defines for 8-bit, non-UTF mode.</summary>
public sealed class TermPatternTests
{
    [Theory]
    [InlineData("alnum", "09AZaz")]
    [InlineData("alpha", "AZaz")]
    [InlineData("ascii", "\0\u007F")]
    [InlineData("blank", "\t\t  ")]
    [InlineData("cntrl", "\0\u001F\u007F\u007F")]
    [InlineData("digit", "09")]
    [InlineData("graph", "!~")]
    [InlineData("lower", "az")]
    [InlineData("print", " ~")]
    [InlineData("punct", "!/:@[`{~")]
    [InlineData("space", "\t\r  ")]
    [InlineData("upper", "AZ")]
    [InlineData("word", "09AZ__az")]
    [InlineData("xdigit", "09AFaf")]
    public void A_POSIX_class_and_its_negations_match_exactly_their_bytes(string name, string ranges)
    {
        var all = Enumerable.Range(0, 256).ToList();
        var members = all.FindAll(b => ranges.Chunk(2).Any(range => b >= range[0] && b <= range[1]));

        Assert.Equal(members, Matching($"[[:{name}:]]"));
        Assert.Equal(members, Matching($"[^[:^{name}:]]"));
        Assert.Equal(all.Except(members), Matching($"[[:^{name}:]]"));
        Assert.Equal(all.Except(members), Matching($"[^[:{name}:]]"));

        List<int> Matching(string pattern)
        {
            Assert.Null(TermPattern.Compile(pattern, out var regex));
            return all.FindAll(b => TermPattern.IsMatch(regex!, [(byte)b]) == true);
        }
    }

    [Theory]
    [InlineData(@"^\Qa.b*\E+$", "a.b**", "axb*")]
    [InlineData(@"a\Q(|", "a(|", "a")]
    [InlineData(@"^[\Q]-^\E]$", "-", "a")]
    [InlineData(@"\Q[[:alpha:]]\E", "[[:alpha:]]", "a")]
    [InlineData("^[]a-]$", "]", "b")]
    [InlineData("^[b-d-z]$", "-", "e")]
    [InlineData(@"^\w", "a", "é")]
    [InlineData(@"a\b", "aé", "ab")]
    [InlineData(@"\s", "\v", "à")]
    [InlineData(@"\v", "\n", "\t")]
    [InlineData(@"\h\N", "\ta", "\t\n")]
    [InlineData("^..$", "é", "e")]
    [InlineData(@"^\x{41}\x9\101\o{101}\cA\_$", "A\tAA\u0001_", "A")]
    [InlineData(@"(?i)\xC3", "é", "あ")]
    [InlineData("(?i)[^a]", "b", "A")]
    [InlineData("(?i)[[:^upper:]]", "1", "a")]
    [InlineData("^(a(?i)b|c)d$", "Cd", "CD")]
    [InlineData("(?x) a + # comment\n [ ]b", "aa b", "aab")]
    [InlineData("(?s)a.b", "a\nb", "ab")]
    [InlineData("(?m)^b$", "a\nb\nc", "ab")]
    [InlineData("a$", "a\n", "a\nb")]
    [InlineData("^(?P<n>a){2,}?b{,1}$", "aab{,1}", "aab")]
    [InlineData(@"^\p{Lu}\PL", "A1", "Ab")]
    public void A_pattern_has_its_PCRE_meaning(string pattern, string matching, string other)
    {
        Assert.Null(TermPattern.Compile(pattern, out var regex));

        Assert.True(TermPattern.IsMatch(regex!, Encoding.UTF8.GetBytes(matching)));
        Assert.False(TermPattern.IsMatch(regex!, Encoding.UTF8.GetBytes(other)));
    }

    [Theory]
    [InlineData("[:alpha:]", "must be inside brackets")]
    [InlineData("[[:letter:]]", "is not a POSIX class")]
    [InlineData("[[.a.]]", "without [.a.]")]
    [InlineData("[[:<:]]", "without [:<:]")]
    [InlineData("[a-z-[aeiou]]", "class subtraction")]
    [InlineData(@"[a-\d]", "a range ends in a class")]
    [InlineData(@"[\Qa]", "no matching ]")]
    [InlineData(@"\x{100}", "exceeds one byte")]
    [InlineData(@"(a)\1", "a backreference")]
    [InlineData("a(?=b)", "lookaround")]
    [InlineData("(?>a)", "an atomic group")]
    [InlineData("a++", "a possessive quantifier")]
    [InlineData("(*UTF8)a", "starts with (*U")]
    [InlineData(@"\R", @"this \R")]
    [InlineData("(?m)^$", "a multiline ^")]
    [InlineData("a{60000}", "very large repetition counts")]
    [InlineData("*a", "nothing to repeat")]
    [InlineData("a)", "no matching (")]
    public void A_malformed_or_unsupported_pattern_is_rejected_with_the_reason(string pattern, string reason) =>
        Assert.Contains(reason, TermPattern.Compile(pattern, out _)?.Message);

    [Fact]
    public void Deep_nesting_is_rejected_before_it_exhausts_the_stack() =>
        Assert.Contains("nested more than", TermPattern.Compile(new string('(', 4000), out _)?.Message);
}
