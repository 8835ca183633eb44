using Akka.Configuration.Hocon;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>An entry of <c>dynamo.dynamodb.access-keys</c>.</summary>
/// <param name="Id">The access key ID.</param>
/// <param name="May">The permission: read, write or administer.</param>
/// <param name="Secret">The secret access key; "" if it is in a file.</param>
/// <param name="File">A file of secrets that is reloaded when it changes; "" for none.</param>
public sealed record AccessKeySetting(string Id, string May, string Secret, string File)
{
    private const string Key = "dynamo.dynamodb.access-keys";
    private static readonly TokenListSyntax Syntax = new(Key, "id", "secret", "SHOP_SECRET");

    /// <summary>Returns the ID and permission, never the secret.</summary>
    public override string ToString() => $"{Id} may {May}";

    /// <summary>Reads the port of the DynamoDB API (null if it is off) and its access keys.</summary>
    internal static (int? Port, List<AccessKeySetting> Keys) Read(
        SettingsReader reader, bool requiresToken, List<string> errors)
    {
        var port = (int?)reader.NumberOrOff("dynamo.dynamodb.port", 0, 65535);
        var entries = reader.Entries(Key);
        if (port is not null && requiresToken && entries.Count == 0)
            errors.Add(
                $"dynamo.dynamodb.port is set and the node requires a token, but {Key} is empty, so any client could "
                + "use the DynamoDB API. Add an access key, or turn the port off.");
        return (port, [.. entries.SelectMany(entry => Read(entry, reader, errors))]);
    }

    private static IEnumerable<AccessKeySetting> Read(HoconValue entry, SettingsReader reader, List<string> errors)
    {
        foreach (var (id, may, secret, file) in TokenSetting.Read(entry, Syntax, reader, errors))
        {
            if (AccessKeyId.IsValid(id)) yield return new AccessKeySetting(id, may, secret, file);
            else errors.Add($"{Key} has the entry \"{id}\"; its id must have {AccessKeyId.Rule}.");
        }
    }
}
