using Akka.Configuration.Hocon;
using Dynamo.Platform;

namespace Dynamo.Actors;

/// <summary>An entry of <c>dynamo.dynamodb.access-keys</c>.</summary>
/// <param name="Id">The access key ID.</param>
/// <param name="May">The permission: read, write or administer.</param>
/// <param name="Secret">The secret access key; "" if it is in a file.</param>
/// <param name="File">A file of secrets that is reloaded when it changes; "" for none.</param>
internal sealed record AccessKeySetting(string Id, string May, string Secret, string File)
{
    private const string Key = "dynamo.dynamodb.access-keys";
    private static readonly TokenListSyntax Syntax =
        new(Key, "id", "secret", "SHOP_SECRET") { OtherFields = ["tables", "s3-prefixes"] };

    /// <summary>The table names, or prefixes followed by <c>*</c>, that the permission covers; null for all.</summary>
    public IReadOnlyList<string>? Tables { get; init; }

    /// <summary>The locations that the access key's exports and imports may use.</summary>
    internal IReadOnlyList<ObjectLocation> S3Prefixes { get; init; } = [];

    /// <summary>Returns the ID and permission, never the secret.</summary>
    public override string ToString() => $"{Id} may {May}";

    /// <summary>Returns a warning if the keys' limits to tables have no effect.</summary>
    internal static IEnumerable<string> Warnings(IReadOnlyList<AccessKeySetting> keys, bool requiresToken)
    {
        if (!requiresToken && keys.Any(static key => key.Tables is not null))
            yield return "Access keys are limited to tables, but the HTTP port requires no token, so any client that "
                + "reaches it can read and change every table. Set dynamo.http.token-file.";
    }

    /// <summary>Reads the port of the DynamoDB API (null if it is off) and its access keys.</summary>
    internal static (int? Port, List<AccessKeySetting> Keys) Read(
        SettingsReader reader, bool requiresToken, List<string> errors)
    {
        var port = (int?)reader.NumberOrOff("dynamo.dynamodb.port", 0, 65535);
        if (port is not null && requiresToken && reader.Entries(Key).Count == 0)
            errors.Add(
                $"dynamo.dynamodb.port is set and the node requires a token, but {Key} is empty, so any client could "
                + "use the DynamoDB API. Add an access key, or turn the port off.");
        return (port, reader.ReadEntries(Key, entry => Read(entry, reader, errors)));
    }

    private static IEnumerable<AccessKeySetting> Read(HoconValue entry, SettingsReader reader, List<string> errors)
    {
        foreach (var (id, may, secret, file) in TokenSetting.Read(entry, Syntax, reader, errors))
        {
            var tables = ListOf(entry, "tables");
            var locations = (ListOf(entry, "s3-prefixes") ?? []).Select(ObjectLocation.Parse).ToList();
            var isUnset = reader.UnsetFields.GetValueOrDefault(entry.GetObject())?.Contains("tables") == true;
            var prefix = $"{Key} has the entry \"{id}\"";
            if (!AccessKeyId.IsValid(id))
                errors.Add($"{prefix}; its id must have {AccessKeyId.Rule}.");
            else if (tables is null && isUnset)
                errors.Add($"{prefix}; its field 'tables' refers to a variable that is not set. Set the variable, or "
                    + "remove the field to allow every table.");
            else if (tables is [])
                errors.Add($"{prefix}; its field 'tables' must be a list such as [orders, \"shop-*\"].");
            else if (tables?.FirstOrDefault(static table => !TablePattern.IsValid(table)) is { } invalid)
                errors.Add($"{prefix} with the table \"{invalid}\", which must be {TablePattern.Rule}.");
            else if (locations.Exists(static location => location?.Bucket is null || location.Path.Contains('*')))
                errors.Add($"{prefix}; its field 's3-prefixes' must be a list such as [\"s3://data/exports\"].");
            else if (locations.Count > 0 && may != "administer")
                errors.Add($"{prefix} with 's3-prefixes', but exports and imports need the permission administer.");
            else
                yield return new AccessKeySetting(id, may, secret, file)
                {
                    Tables = tables,
                    S3Prefixes = locations.OfType<ObjectLocation>().ToArray(),
                };
        }
    }

    // A field of any other form is an empty list, and so an error: it must not leave the key unlimited.
    private static string[]? ListOf(HoconValue entry, string field) =>
        !entry.GetObject().Items.TryGetValue(field, out var value) ? null : value.Values switch
        {
            [HoconArray list] => [.. list.Select(static element => element.GetString() ?? "")],
            [HoconLiteral text] and not [HoconNull] => text.Value.Split(',', StringSplitOptions.TrimEntries),
            _ => [],
        };
}
