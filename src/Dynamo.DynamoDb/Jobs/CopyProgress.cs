namespace Dynamo.DynamoDb;

/// <summary>The stored progress of a backup or restore, from which any node can continue in the same bucket.</summary>
/// <param name="Cuts">The result of <see cref="LogUndo.FindCuts"/>.</param>
/// <param name="Verifies">Whether the source's items are compared with its count and digest.</param>
internal sealed record CopyProgress(long[] Cuts, bool Verifies)
{
    public CopyStage Stage { get; init; }

    public UndoCursor? Undone { get; init; }

    /// <summary>The encoded <see cref="TaskTotals"/> of the source, once it has been copied.</summary>
    public byte[] Scanned { get; set; } = [];

    /// <summary>The encoded <see cref="TaskTotals"/> of a finished backup.</summary>
    public byte[] Counted { get; set; } = [];
}

/// <summary>The stages of a backup or restore, in their order. The numbers are stored.</summary>
internal enum CopyStage
{
    Copying = 0,
    Undoing = 1,

    /// <summary>Nothing more is written. Only a backup has this stage.</summary>
    Counting = 2,
    Done = 3,
}

/// <summary>A position in the backward passes of <see cref="LogUndo"/>.</summary>
/// <param name="Ends">The ends of the shards after the copy.</param>
/// <param name="Before">For each shard, the page before which the pass continues.</param>
internal sealed record UndoCursor(long[] Ends, long[] Before)
{
    /// <summary>Whether the first pass has kept a change of a transaction.</summary>
    public bool KeepsTransactions { get; init; }

    /// <summary>Whether this is the second pass, which also undoes the changes that depend on undone ones.</summary>
    public bool IsClosing { get; init; }
}
