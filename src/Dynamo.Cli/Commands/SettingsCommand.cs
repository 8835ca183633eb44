using System.CommandLine;
using System.Text.Json.Nodes;

namespace Dynamo.Cli.Commands;

internal static class SettingsCommand
{
    private const string Path = "/admin/settings", Plus = "plus_in_keys", Blank = "blank", Literal = "literal";

    private const string SetDetails = """
        plus_in_keys sets the meaning of + in the path of an HTTP request:
          blank     a space, as in Riak; the default for new clusters
          literal   a plus sign, as in clusters created with the first release
        %2B is always a plus sign. Stored keys are not renamed: after a switch to blank, the key a+b is found only at a%2Bb,
        so list the keys that contain a plus first. Every node must run a version that supports this setting.

        Examples:
          dynamo settings set plus_in_keys=blank
        """;

    public static Command Create(Session session) =>
        new("settings", "Show and change cluster-wide settings.") { Get(session), Set(session) };

    private static Command Get(Session session)
    {
        var command = new Command("get", "Show the cluster-wide settings.");
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var response = await node.Json(Path, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(response);
            else foreach (var (name, value) in response.AsObject()) session.Terminal.Text.WriteLine($"{name}={value}");
            return ExitCode.Success;
        });
    }

    private static DocumentedCommand Set(Session session)
    {
        var pair = new Argument<string>("NAME=VALUE") { Description = "The setting, such as plus_in_keys=blank." };
        pair.Checked(static text => Read(text) is not null ? null
            : $"'{text}' is not a valid setting. Use {Plus}={Blank} or {Plus}={Literal}.");
        var command = new DocumentedCommand("set", "Change a cluster-wide setting.", SetDetails) { pair };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var body = new JsonObject { [Plus] = Read(parse.GetValue(pair)!) };
            await node.Send(HttpMethod.Put, Path, body, cancel);
            if (session.WantsJson(parse)) session.Terminal.Json(body);
            return ExitCode.Success;
        });
    }

    // Returns the value as /admin/settings expects it; null if the name or value is invalid.
    private static string? Read(string pair)
    {
        if (pair.Split('=', StringSplitOptions.TrimEntries) is not [var name, var value]) return null;
        var isPlus = name.Replace('-', '_').Equals(Plus, StringComparison.OrdinalIgnoreCase);
        return isPlus && value.ToLowerInvariant() is (Blank or Literal) ? value.ToLowerInvariant() : null;
    }
}
