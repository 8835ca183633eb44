using System.Text;
using Dynamo.Actors.Fuzz;
using Dynamo.Testing;

namespace Dynamo.Actors.Tests;

/// <summary>
/// Malformed configurations are parsed or rejected with an error. Dynamo.Actors.Fuzz runs more inputs.
/// </summary>
public sealed class ConfigFuzzTests
{
    [Theory]
    [InlineData("hocon", 20_000)]
    [InlineData("settings", 1_000)]
    public void No_configuration_causes_an_unhandled_exception(string name, int count)
    {
        var run = new FuzzRun(name == "hocon" ? new HoconTarget() : new SettingsTarget(), 7);
        run.Run(count);
        Assert.Equal("", run.Failure);
        Assert.Equal(count, run.Seen.Values.Sum());
        Assert.True(run.Seen.Keys.Any(static k => k.EndsWith(": read", StringComparison.Ordinal)) && run.Seen.Keys.Any(static k => k.EndsWith(": refused", StringComparison.Ordinal)));
    }

    // Akka's parser loops forever on the first five inputs. Resolving the others exhausts the stack or the memory.
    [Theory]
    [InlineData("a = [=]", "= is not allowed in an unquoted string")]
    [InlineData("a = [b: c]", ": is not allowed in an unquoted string")]
    [InlineData("a = [{ x = 1 }, =]", "= is not allowed in an unquoted string")]
    [InlineData("a = [${x]", "${...} must contain only the name of a setting or variable")]
    [InlineData("a = [\\", "[ is never closed")]
    [InlineData("a = ${a}", "there is no")]
    [InlineData("a = ${b}\nb = [1, { c = ${a} }]", "is a circular reference")]
    [InlineData("a { b = ${a} }", "is a circular reference")]
    public void Input_that_would_hang_the_parser_is_rejected_with_an_error(string text, string expected)
    {
        var errors = new List<string>();
        var reader = new HoconReader(errors);
        reader.Add(new HoconSource("x.conf", text));
        Assert.Null(reader.ToConfig());
        Assert.Contains(expected, errors[0], StringComparison.Ordinal);
    }

    [Fact]
    public void Exponentially_growing_substitutions_do_not_exhaust_memory()
    {
        foreach (var first in (string[])["a0 = x", "a0 = [x]"])
        {
            var errors = new List<string>();
            var reader = new HoconReader(errors);
            reader.Add(new HoconSource("x.conf", first + "\n" + string.Concat(Enumerable.Range(1, 60).Select(static i => $"a{i} = ${{a{i - 1}}}${{a{i - 1}}}\n"))));
            Assert.Null(reader.ToConfig());
            Assert.Contains("too long after substitution", errors[0], StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Nesting_is_limited_to_100_levels()
    {
        var target = new HoconTarget();
        Assert.Equal("read", target.Try(Encoding.UTF8.GetBytes(string.Concat(Enumerable.Repeat("a {", 100)) + new string('}', 100))));
        foreach (var bracket in (string[])["a {", "["])
            Assert.Equal("refused", target.Try(Encoding.UTF8.GetBytes("a = " + string.Concat(Enumerable.Repeat(bracket, 100_000)))));
    }
}
