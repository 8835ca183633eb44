namespace Dynamo.Core.Restoring;

/// <summary>The notes on what a restore has left out or may have brought back, until they are acknowledged.</summary>
/// <remarks>They are a metadata entry, so every start of the node logs and reports them again.</remarks>
internal sealed class RestoreReport(NodeId self, INodeStore store, Func<RequestId> nextId)
{
    /// <summary>The name of the metadata entry.</summary>
    public const string MetadataName = "restore-report";

    /// <summary>The health check of the notes.</summary>
    public const string Check = "restore_incomplete";

    private const int MaxNotes = 1_000, MaxNoteBytes = 64 << 10;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<WriteId, RequestId> _acknowledgements = [];

    // The notes that are not known to be durable, and the latest write, which has all of them.
    private readonly List<string> _unsaved = [];
    private WriteId? _save;
    private List<string> _announced = [];
    private bool _isAnnounced;

    /// <summary>The time at which <see cref="OnTime"/> must be called.</summary>
    public Instant Deadline { get; private set; } = Instant.Never;

    /// <summary>Returns the notes in a store.</summary>
    public static IReadOnlyList<string> In(INodeStore store)
    {
        var reader = new WireReader(store.MetadataEntry(MetadataName).GetValueOrDefault().Span);
        var notes = reader.List(MaxNotes, 1, static (ref from) => from.Text(MaxNoteBytes));
        return reader.Failed ? [] : notes;
    }

    /// <summary>Returns the change that replaces the notes.</summary>
    public static StoreChange.PutMetadata Change(IReadOnlyList<string> notes)
    {
        var writer = new WireWriter();
        writer.Count(notes.Count);
        foreach (var note in notes) writer.Text(note);
        return new StoreChange.PutMetadata(MetadataName, writer.ToArray());
    }

    /// <summary>Logs the notes, and makes them a node's findings.</summary>
    public static void Announce(NodeId node, IReadOnlyList<string> notes, Effects effects)
    {
        foreach (var note in notes) effects.Observe(new Observation.RestoreNoted(note));
        effects.Observe(new Observation.HealthReported(Check, [.. notes.Select(note => new HealthFinding(
            HealthSeverity.Warning, Check, node.Name, $"{node} was restored. {note}",
            "Check the data (docs/operations/backup-restore.md), then run 'dynamo restore acknowledge'."))]));
    }

    /// <summary>Announces the stored notes. It repeats the read only after a failure.</summary>
    public void AnnounceOnce(Effects effects)
    {
        if (_isAnnounced) return;
        try
        {
            if (In(store) is [_, ..] notes) Announce(self, notes, effects);
            _isAnnounced = true;
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
        }
    }

    /// <summary>Notes that a forced merge leaves out restored rows of a type, unless that is noted already.</summary>
    public void OnRowsIgnored(string type, Instant now, Effects effects)
    {
        var note = $"Its backup of the {TableType.Phrase(type)} was left out of the partitions in which another "
            + "owner has kept its data, so that deleted keys stay deleted. A write that this owner lacks is "
            + "missing; 'dynamo copy --from BACKUP' recovers it, along with the deleted keys.";
        if (_unsaved.Contains(note)) return;
        _unsaved.Add(note);
        Save(now, effects, isRetry: false);
    }

    /// <summary>Repeats a failed write of the notes.</summary>
    public void OnTime(Instant now, Effects effects)
    {
        if (now >= Deadline) Save(now, effects, isRetry: true);
    }

    /// <summary>Erases the notes and the report of a rollback, and responds once that is durable.</summary>
    public void Acknowledge(RequestId request, bool isRestoring, Effects effects)
    {
        if (isRestoring)
        {
            var running = new NotReady($"The restore of {self} has not finished. Run 'dynamo wait restored' first.");
            effects.Send(self, new ForwardReply(request, running));
            return;
        }

        ForgetUnsaved();
        var id = new WriteId(nextId().Value);
        _acknowledgements.Add(id, request);
        effects.Write(id, [Change([]), StoreInfo.ForgetRollback()]);
    }

    public void OnWritten(WriteId id, WriteResult result, Instant now, Effects effects)
    {
        if (id == _save && result.Ok) ForgetUnsaved();
        else if (id == _save) Deadline = now + RetryInterval;
        if (!_acknowledgements.Remove(id, out var request)) return;
        if (result.Ok) Announce(self, [], effects);
        effects.Send(self, new ForwardReply(request, result.Ok
            ? new Stored(ReadOnlyMemory<byte>.Empty, [])
            : new NotReady($"{self} cannot write to its store: {result.Error}")));
    }

    // A buffered store may show the notes of a failed write, so a retry writes them in any case.
    private void Save(Instant now, Effects effects, bool isRetry)
    {
        try
        {
            var stored = In(store);
            List<string> notes = [.. stored.Union(_unsaved)];
            if (!isRetry && _save is null && notes.Count == stored.Count)
            {
                ForgetUnsaved();
                return;
            }

            (_save, Deadline) = (new WriteId(nextId().Value), Instant.Never);
            effects.Write(_save.Value, [Change(notes)]);
            if (!notes.SequenceEqual(_announced)) Announce(self, _announced = notes, effects);
        }
        catch (StoreFailedException fault)
        {
            effects.Observe(new Observation.StoreFailed(fault.Message));
            (_save, Deadline) = (null, now + RetryInterval);
        }
    }

    private void ForgetUnsaved()
    {
        _unsaved.Clear();
        (_save, _announced, Deadline) = (null, [], Instant.Never);
    }
}

/// <summary>A node-local request to erase the <see cref="RestoreReport"/>.</summary>
internal sealed record AcknowledgeRestore(RequestId Id) : Message;
