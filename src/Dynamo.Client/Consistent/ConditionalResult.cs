using System.Diagnostics.CodeAnalysis;

namespace Dynamo.Client;

/// <summary>The result of a conditional write whose outcome is known.</summary>
/// <param name="Version">The key's new version, for the next conditional write; null if the condition failed.</param>
/// <param name="Revision">
/// A number that increases with every write of the key, also across deletes, and so can serve as a fencing token. It is
/// 0 if the condition failed.
/// </param>
public sealed record ConditionalResult(string? Version, long Revision)
{
    /// <summary>Whether the condition held and the write was applied.</summary>
    [MemberNotNullWhen(true, nameof(Version))]
    public bool IsApplied => Version is not null;
}
