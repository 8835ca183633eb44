namespace Dynamo.Core.Contracts;

/// <summary>A link to a remote cluster. Each cluster has its own quorums and replicates writes to the other.</summary>
/// <param name="Name">The local name of the remote cluster: 1 to 32 letters, digits, '-' or '_'.</param>
/// <param name="ClusterId">The remote cluster's <see cref="BootstrapConfig.ClusterId"/>.</param>
/// <param name="Id">The link's random id, which is the same in both clusters.</param>
/// <param name="Address">The addresses of the remote nodes, in the local runtime's format.</param>
internal sealed record ClusterLink(string Name, string ClusterId, ulong Id, string Address)
{
    /// <summary>
    /// The lowest protocol level (<see cref="FormatLevel"/>) that a remote cluster needs. It upgrades separately.
    /// </summary>
    internal const int Level = 5;

    internal const int MaxAddressBytes = 1024;

    internal const int MaxIdBytes = 256;

    private const int MaxNameLength = 32;

    /// <summary>Whether replication over the link is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Returns the default link name for a cluster name.</summary>
    internal static string NameFor(string cluster)
    {
        var name = string.Concat(cluster.Select(static c => IsNameCharacter(c) ? c : '-'));
        return name.Length is > 0 and <= MaxNameLength ? name : name.Length == 0 ? "other" : name[..MaxNameLength];
    }

    /// <summary>Returns the link's name.</summary>
    public override string ToString() => Name;

    /// <summary>Returns whether a history contains another link to the same cluster.</summary>
    internal static bool WasLinked(MembershipHistory history, ClusterLink with) => history.Commits.Any(
        commit => commit.Changes.Any(change => change is MembershipChange.Link { With: var link } && link.ClusterId == with.ClusterId && link.Id != with.Id));

    /// <summary>Returns an error if a link name is invalid.</summary>
    internal static DynamoError? ValidateName(string? name) =>
        name is { Length: > 0 and <= MaxNameLength } && name.All(IsNameCharacter) ? null
        : DynamoError.Invalid($"A linked cluster's name must have 1 to {MaxNameLength} letters, digits, '-' or '_'.");

    /// <summary>Returns an error if the link is invalid.</summary>
    internal DynamoError? Validate() => ValidateName(Name)
        ?? (Id == 0 || ClusterId.Length is 0 or > MaxIdBytes ? DynamoError.Invalid("The link names no cluster.")
            : Address.Length > MaxAddressBytes ? DynamoError.Invalid("The link's address is too long.")
            : null);

    private static bool IsNameCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '_';

    internal void Write(WireWriter to)
    {
        to.Text(Name);
        to.Text(ClusterId);
        to.Fixed64(Id);
        to.Text(Address);
        to.Bool(IsPaused);
    }

    /// <summary>Reads a link without validating it. The caller must call <see cref="Validate"/>.</summary>
    internal static ClusterLink Read(ref WireReader from) =>
        new(from.Text(MaxNameLength), from.Text(MaxIdBytes), from.Fixed64(), from.Text(MaxAddressBytes)) { IsPaused = from.Bool() };
}

/// <summary>The reason why a node neither sends nor accepts messages over its link.</summary>
internal enum LinkHold
{
    None,

    /// <summary>The node has yet to learn from its peers whether their addresses are new.</summary>
    Checking,

    /// <summary>No node is known to have kept its address; see <see cref="DiskCopy"/>.</summary>
    NewAddresses,
}
