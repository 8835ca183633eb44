namespace Dynamo.Core.Contracts;

/// <summary>The rule that tells a cluster from a copy of its disks, where no other party can call it back.</summary>
internal static class DiskCopy
{
    /// <summary>The start of the message for a cluster that <see cref="IsSuspected"/>.</summary>
    public const string Reason = "All running nodes have new addresses, so this may be a copy.";

    /// <summary>Returns whether some addresses of nodes have been stored, and no node has any of them now.</summary>
    /// <param name="stored">The addresses that have been stored.</param>
    /// <param name="current">The addresses that nodes have reported themselves. Others may come from the disks.</param>
    public static bool IsSuspected(IReadOnlyCollection<string> stored, IEnumerable<string> current) =>
        stored.Count > 0 && !current.Any(stored.Contains);
}
