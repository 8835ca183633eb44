using System.Text.RegularExpressions;

namespace Dynamo.Riak.Tests;

/// <summary>A request frame sent to a real Riak, and its response frames.</summary>
internal sealed partial record Capture(string Title, byte[] Request, IReadOnlyList<byte[]> Responses, bool IsClosed)
{
    /// <summary>Reads all captures of a file.</summary>
    public static IEnumerable<Capture> Read(string file)
    {
        using var reader = new StreamReader(typeof(Capture).Assembly.GetManifestResourceStream($"pb/{file}")!);
        foreach (var part in reader.ReadToEnd().ReplaceLineEndings("\n").Split("\n## ").Skip(1))
        {
            // Error frames that the recorder truncated have no hex line. Riak closed the connection after them.
            var frames = Hex().Matches(part).Select(static match => Convert.FromHexString(match.Groups[1].Value)).ToList();
            yield return new Capture(part.Split('\n')[0], frames[0], frames[1..], part.Contains("closed the connection", StringComparison.Ordinal));
        }
    }

    [GeneratedRegex(@"^ +hex ([0-9a-f]+)$", RegexOptions.Multiline)]
    private static partial Regex Hex();
}
