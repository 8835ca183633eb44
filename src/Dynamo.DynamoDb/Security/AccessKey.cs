namespace Dynamo.DynamoDb;

/// <summary>An access key with which clients of the DynamoDB API sign their requests.</summary>
/// <param name="Id">
/// The access key ID: 1 to 128 letters, digits, '_', '.' or '-'. Several keys may share an ID, for example during a
/// rotation.
/// </param>
/// <param name="May">The permission level, at least <see cref="Right.Read"/>.</param>
public sealed record AccessKey(string Id, Right May)
{
    /// <summary>The secret access key; "" when it is in <see cref="SecretFile"/>.</summary>
    public string Secret { get; init; } = "";

    /// <summary>A file with one secret per line and <c>#</c> comments, reloaded on change; "" for none.</summary>
    public string SecretFile { get; init; } = "";

    /// <summary>The tables that the permission applies to, or null for all.</summary>
    /// <remarks>
    /// Each is a name, or a prefix followed by <c>*</c>. Keys with the same ID and secret add up, so that each group of
    /// tables can have its own permission.
    /// </remarks>
    public IReadOnlyList<string>? Tables { get; init; }

    /// <summary>The locations that the access key's exports and imports may use.</summary>
    internal IReadOnlyList<Platform.ObjectLocation> S3Prefixes { get; init; } = [];

    /// <summary>Returns the ID and permission level, never the secret.</summary>
    public override string ToString() => $"{Id} may {May}";

    internal AccessToken ToToken() =>
        new(Id, May) { Token = Secret, File = SecretFile, Tables = Tables?.ToArray(), S3Prefixes = S3Prefixes };

    /// <summary>Returns an error message if the key cannot be used, otherwise null.</summary>
    internal string? Validate() =>
        !Platform.AccessKeyId.IsValid(Id) ? $"The access key ID \"{Id}\" must have {Platform.AccessKeyId.Rule}."
        : May is < Right.Read or > Right.Administer ? $"The access key {Id} has no valid permission."
        : Tables is [] ? $"The access key {Id} has an empty list of tables. Name a table, or leave the list out."
        : Tables?.FirstOrDefault(static table => !Platform.TablePattern.IsValid(table)) is { } invalid
            ? $"The access key {Id} has the table \"{invalid}\", which must be {Platform.TablePattern.Rule}."
        : string.IsNullOrWhiteSpace(Secret) == (SecretFile.Length == 0)
            ? $"The access key {Id} must have either a secret or a secret file."
            : null;
}
