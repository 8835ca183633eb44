namespace Dynamo.Core;

/// <summary>What a store remembers of how a linked cluster's contexts are checked.</summary>
/// <remarks>Clients come over with their contexts when that cluster has gone silent, and a node may start after that.</remarks>
internal static class ContextsAbroad
{
    private const string Cell = "link-contexts";

    /// <summary>The change that keeps them.</summary>
    /// <param name="link">The link.</param>
    /// <param name="keys">What that cluster has told, see <see cref="ContextCodec.Keys"/>.</param>
    public static StoreChange Keep(ClusterLink link, ReadOnlyMemory<byte> keys)
    {
        var writer = new WireWriter();
        writer.Text(link.ClusterId);
        writer.Bytes(keys.Span);
        return new StoreChange.PutCell(Cell, writer.ToArray());
    }

    /// <summary>What reads that cluster's contexts, as far as a store knows; else what does where the cluster has no key of its own.</summary>
    public static ContextCodec Recall(INodeStore store, ClusterLink link)
    {
        try
        {
            var reader = new WireReader(store.Cell(Cell) is { } cell ? cell.Span : default);
            if (reader.Text(ClusterLink.MaxIdBytes) == link.ClusterId && ContextCodec.OfKeys(reader.Bytes(ContextCodec.MaxKeysBytes)) is { } known)
                return known;
        }
        catch (StoreFailedException)
        {
            // The cluster tells it again when it is heard.
        }

        return ContextCodec.For(link.ClusterId);
    }
}
