namespace Dynamo.Core;

/// <summary>Another cluster that this one shares its keys with: each has its own nodes and quorums, and every write goes on to the other.</summary>
/// <param name="Name">What the other cluster is called here, 1 to 32 letters, digits, '-' or '_'.</param>
/// <param name="ClusterId">Its <see cref="Founding.ClusterId"/>.</param>
/// <param name="Id">The link's number, drawn at random when it was made: both sides have the same.</param>
/// <param name="Address">Where nodes of it can be reached, as this side's runtime reads it.</param>
public sealed record ClusterLink(string Name, string ClusterId, ulong Id, string Address)
{
    /// <summary>The format level (<see cref="FormatLevel"/>) from which on clusters can be linked.</summary>
    internal const int Level = 5;

    /// <summary>The most bytes of <see cref="Address"/>.</summary>
    internal const int MaxAddressBytes = 1024;

    /// <summary>The most bytes of <see cref="ClusterId"/>.</summary>
    internal const int MaxIdBytes = 256;

    private const int MaxNameLength = 32;

    /// <summary>Whether nothing goes over it for the time being.</summary>
    public bool IsPaused { get; init; }

    /// <summary>What a cluster of this name is called by one that is linked with it, unless somebody says otherwise.</summary>
    internal static string NameFor(string cluster)
    {
        var name = string.Concat(cluster.Select(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' ? c : '-'));
        return name.Length is > 0 and <= MaxNameLength ? name : name.Length == 0 ? "other" : name[..MaxNameLength];
    }

    /// <summary>Its name: the number is for nobody's eyes.</summary>
    public override string ToString() => Name;

    /// <summary>Whether a history has had another link with that cluster.</summary>
    internal static bool WasLinked(MembershipHistory history, ClusterLink with) => history.Commits.Any(
        commit => commit.Changes.Any(change => change is MembershipChange.Link { With: var link } && link.ClusterId == with.ClusterId && link.Id != with.Id));

    /// <summary>What is wrong with a name, one sentence; "" when nothing is.</summary>
    internal static string CheckName(string? name) =>
        name is { Length: > 0 and <= MaxNameLength } && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_') ? ""
            : $"A linked cluster's name has 1 to {MaxNameLength} letters, digits, '-' or '_'.";

    /// <summary>What is wrong with it, one sentence; "" when nothing is.</summary>
    internal string Check() =>
        CheckName(Name) is { Length: > 0 } wrong ? wrong
        : Id == 0 || ClusterId.Length is 0 or > MaxIdBytes ? "The link names no cluster."
        : Address.Length > MaxAddressBytes ? "The link's address is too long."
        : "";

    /// <summary>Appends the binary form.</summary>
    internal void Write(WireWriter to)
    {
        to.Text(Name);
        to.Text(ClusterId);
        to.Fixed64(Id);
        to.Text(Address);
        to.Bool(IsPaused);
    }

    /// <summary>Reads what <see cref="Write"/> wrote; whoever reads it asks <see cref="Check"/>.</summary>
    internal static ClusterLink Read(ref WireReader from) =>
        new(from.Text(MaxNameLength), from.Text(MaxIdBytes), from.Fixed64(), from.Text(MaxAddressBytes)) { IsPaused = from.Bool() };
}
