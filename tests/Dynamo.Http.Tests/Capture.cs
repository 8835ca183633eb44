using System.Text;

namespace Dynamo.Http.Tests;

/// <summary>A request to a real Riak 3.2.3 and its response, read from a capture file.</summary>
/// <remarks>
/// A file is a sequence of blocks: <c>### title</c>, the curl command, <c>--- request</c> with headers, and
/// <c>--- response</c> with headers and body. The request body appears only in the command (<c>-d</c>), and
/// carriage returns were not recorded. Unnumbered files have <c>## title</c> instead, followed by the complete
/// messages after <c>&gt;&gt;&gt;</c> and <c>&lt;&lt;&lt;</c>.
/// </remarks>
internal sealed record Capture(
    string File, string Title, string Method, string Target, List<(string Name, string Value)> Headers, string Body, RawResponse Response)
{
    /// <summary>Reads the captures of a file, in order.</summary>
    public static List<Capture> Read(string file)
    {
        using var stream = typeof(Capture).Assembly.GetManifestResourceStream(file)!;
        var text = new StreamReader(stream, Encoding.UTF8).ReadToEnd();
        return char.IsAsciiDigit(file[0])
            ? [.. ("\n" + text).Split("\n### ").Skip(1).Select(block => Parse(file, block))]
            : [.. text.Split("\n## ").Skip(1).Select(block => ParseUnnumbered(file, block))];
    }

    private static Capture ParseUnnumbered(string file, string block)
    {
        var parts = block.Split(["\n>>>\n", "\n<<<\n"], StringSplitOptions.None);
        var end = parts[1].IndexOf("\n\n", StringComparison.Ordinal);
        var head = parts[1][..end].Split('\n');
        var headers = head.Skip(1).Select(Split).Where(static h => h.Name is not ("Connection" or "Host")).ToList();
        var words = head[0].Split(' ');
        return new Capture(file, parts[0], words[0], words[1], headers, parts[1][(end + 2)..].TrimEnd('\n'), ReadResponse(parts[2] + "\n\n"));
    }

    private static Capture Parse(string file, string block)
    {
        var request = block.IndexOf("\n--- request\n", StringComparison.Ordinal);
        var response = block.IndexOf("\n--- response", StringComparison.Ordinal);
        var lines = block[..request].Split('\n');
        var head = block[(request + 13)..response].TrimEnd('\n').Split('\n');
        var words = head[0].Split(' ');
        var parsed = ReadResponse(block[(block.IndexOf('\n', response + 1) + 1)..].Replace("HTTP/1.1 100 Continue\n\n", ""));
        return new Capture(file, lines[0], words[0], words[1], [.. head.Skip(1).Select(Split)], BodyOf(lines[1]), parsed);
    }

    private static RawResponse ReadResponse(string text)
    {
        var end = text.IndexOf("\n\n", StringComparison.Ordinal);
        var status = text[..end].Split('\n');
        var headers = status.Skip(1).Select(Split).ToList();
        var length = headers.FirstOrDefault(static h => h.Name == "Content-Length").Value;
        var body = text[(end + 2)..];
        if (length is not null && !headers.Any(static h => h.Value.StartsWith("multipart/", StringComparison.Ordinal)))
            body = body[..Math.Min(body.Length, int.Parse(length))];
        return new RawResponse(int.Parse(status[0].Split(' ')[1]), headers, body, text);
    }

    private static (string Name, string Value) Split(string line)
    {
        var colon = line.IndexOf(':');
        return (line[..colon], line[(colon + 1)..].Trim());
    }

    // The command is quoted with backslashes, as by printf %q.
    private static string BodyOf(string command)
    {
        var at = command.IndexOf(" -d ", StringComparison.Ordinal);
        var body = new StringBuilder();
        for (var i = at + 4; at >= 0 && i < command.Length && command[i] != ' '; i++)
            body.Append(command[i] == '\\' ? command[++i] : command[i]);
        return body.ToString();
    }
}
