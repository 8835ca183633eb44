using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>The history of one set or map.</summary>
internal sealed record DataHistory(Key Key)
{
    /// <summary>Every operation, in the order in which they began.</summary>
    public List<DataOperation> Operations { get; } = [];

    /// <summary>The membership queries for single elements.</summary>
    public List<ElementQuery> ElementQueries { get; } = [];

    /// <summary>The value after all faults have healed; null if the final read failed.</summary>
    public ObservedData? FinalValue { get; set; }
}

/// <summary>One update or read of a set or a map, as its client saw it.</summary>
internal sealed class DataOperation
{
    public required int Id { get; init; }

    public required string Client { get; init; }

    /// <summary>The start time, in virtual microseconds.</summary>
    public required long Began { get; init; }

    /// <summary>The changes; empty for a read.</summary>
    public ImmutableArray<DataStep> Steps { get; init; } = [];

    /// <summary>The response whose context was sent with the request; null if there was none.</summary>
    public ObservedData? Given { get; init; }

    /// <summary>The number of nodes that must hold an update durably before it is acknowledged.</summary>
    public int RequiredCopies { get; init; }

    /// <inheritdoc cref="Operation.Owners"/>
    public int Owners { get; init; }

    /// <summary>The end time; null if there was no response.</summary>
    public long? Ended { get; set; }

    /// <summary>The outcome; null if there was no response.</summary>
    public Outcome? Outcome { get; set; }

    /// <summary>The value and context in the response; null if it had none.</summary>
    public ObservedData? Returned { get; set; }

    public bool IsAcknowledged => !Steps.IsEmpty && Outcome is Stored;

    public override string ToString() => $"{(Steps.IsEmpty ? "read" : "update")} {Id} by {Client}";
}

/// <summary>The change that an update makes to one element or field.</summary>
/// <param name="Path">The element or field.</param>
/// <param name="IsRemove">Whether it removes the entry with its contents, or disables a flag.</param>
/// <param name="Text">The value assigned to a register.</param>
/// <param name="Delta">The amount added to a counter.</param>
internal sealed record DataStep(DataPath Path, bool IsRemove, string Text = "", long Delta = 0)
{
    public override string ToString() => Delta != 0 ? $"{Delta}" : Text.Length > 0 ? Text : "an element";
}

/// <summary>A query for whether a set contains an element, with its R and its times in virtual microseconds.</summary>
internal sealed record ElementQuery(DataPath Path, int Replicas, long Began, long Ended, Outcome? Outcome);

/// <summary>The value and context of a set or map in one response.</summary>
/// <param name="From">In a run without faults, the response reflects every update that ended before this time.</param>
/// <param name="Until">The response reflects no update that began after this time.</param>
/// <param name="Token">The context as an opaque token.</param>
/// <param name="Entries">Every element, and every field with its value.</param>
/// <param name="Versions">Returns the versions of an entry that the context covers.</param>
internal sealed record ObservedData(
    long From, long Until, ReadOnlyMemory<byte> Token, IReadOnlyDictionary<DataPath, string> Entries,
    Func<DataPath, VersionVector> Versions)
{
    /// <summary>The value of an enabled flag.</summary>
    public const string On = "on";

    /// <summary>Flattens a set or map into its elements and fields.</summary>
    public static Dictionary<DataPath, string> EntriesOf(DataValue? root)
    {
        var entries = new Dictionary<DataPath, string>();
        if (root is not null) List(root, DataPath.Root(root.Kind));
        return entries;

        void List(DataValue value, DataPath at)
        {
            foreach (var element in value.Elements) entries.Add(at.Of(element.Span, out _), "");
            foreach (var field in value.Fields) List(field.Value, at.Field(field.Kind, field.Name.Span));
            if (value.Kind == DataKind.Counter) entries.Add(at, value.Number.ToString(CultureInfo.InvariantCulture));
            else if (value.Kind == DataKind.Register) entries.Add(at, Encoding.UTF8.GetString(value.Bytes.Span));
            else if (value.Kind == DataKind.Flag && value.IsOn) entries.Add(at, On);
        }
    }
}
