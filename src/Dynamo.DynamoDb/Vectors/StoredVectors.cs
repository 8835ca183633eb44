namespace Dynamo.DynamoDb;

/// <summary>Lets a node's voters read the vectors in their stored items.</summary>
internal static class StoredVectors
{
    /// <summary>Returns the settings for the state machines of a node that can have tables.</summary>
    public static NodeSettings AddTo(NodeSettings settings) => settings with { VectorReader = TryRead };

    private static bool TryRead(Value stored, ExactSearch search, Span<float> vector, Span<ulong> filters)
    {
        try
        {
            if (StoredItem.Decode(stored) is not { } item || item[search.Attribute] is not { } list) return false;
            for (var i = 0; i < filters.Length; i++)
                if (search.Numbers[i].Length > 0) filters[i] = VectorTerms.NumberOf(item[search.Numbers[i]]);
            return NumberLists.TryConvert(list, vector);
        }
        catch (Exception error) when (error is not OutOfMemoryException)
        {
            // The coordinator then reads the item, and reports it if it is corrupt there too.
            return false;
        }
    }
}
