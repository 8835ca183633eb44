using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>Copies a group's rows to a voter of a new epoch, and makes it active.</summary>
/// <remarks>
/// For each key the voter keeps the highest accepted ballot. It is complete once it has read enough sealed sources,
/// one of which has every chosen value, or a single active voter, which has done so itself.
/// </remarks>
internal sealed class GroupSync(ConsensusNode node, ConsensusGroup group) : ConsensusTask(node)
{
    private readonly List<SourceReader> _readers = [];
    private int _sourcesRead;

    public override void OnTimer()
    {
        var configuration = group.Configuration;
        foreach (var source in configuration.Sources.Union(configuration.Nodes))
            if (source != Node.Self) _readers.Add(new SourceReader(Node, group, source, OnSourceRead));
        foreach (var reader in _readers) reader.WakeAt(Node.Now);

        // Only members are sources, but a forced configuration may reach a node that has joined since.
        if (group.State.Report.IsSource && configuration.Sources.Contains(Node.Self))
            OnSourceRead(isActiveVoter: false);
    }

    /// <summary>Retries sources soon that may have become available.</summary>
    public void Review() => _readers.ForEach(static reader => reader.RetrySoon());

    public override void Stop()
    {
        base.Stop();
        _readers.ForEach(static reader => reader.Stop());
    }

    private void OnSourceRead(bool isActiveVoter)
    {
        if (!isActiveVoter && ++_sourcesRead < group.Configuration.SourcesNeeded) return;

        // The role is written only after the copied rows are known to be durable.
        var report = group.State.Report;
        Stop();
        Node.WhenDurable(() =>
        {
            if (ReferenceEquals(report, group.State.Report))
                group.ChangeRole(group.State.WithRole(GroupRole.Active, report.IsSource));
        });
    }

    // Reads pages of keys and ballots from one node, and fetches the records that are newer than the local ones.
    // A voter that was not active throughout is read again once it is, because the other sources may be gone by then.
    private sealed class SourceReader(ConsensusNode node, ConsensusGroup group, NodeId source, Action<bool> onRead)
        : RowReader(node, group)
    {
        private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(10);

        private ImmutableArray<Key> _newer = [];
        private Key? _cursor;
        private bool _hasLastPage, _isStopped, _isCounted;
        private bool _wasAlwaysActive = true;
        private int _failures;

        public void RetrySoon()
        {
            if (_failures > 0 && !IsWaiting && !_isStopped) WakeBy(Node.Now + Node.HedgeDelay(Group.Configuration));
        }

        public override void Stop()
        {
            base.Stop();
            _isStopped = true;
        }

        protected override void Continue() => Request(source, _cursor, _newer, _failures);

        protected override void OnFailure()
        {
            if (!_isStopped) WakeAfter(Node.Backoff(_failures++, Node.Settings.ReplicaTimeout / 4, MaxBackoff));
        }

        protected override void OnRows(RowsReply reply)
        {
            if (_isCounted && reply.Report.Role != GroupRole.Active)
            {
                OnFailure();
                return;
            }

            List<RowEntry> newer = [];
            foreach (var entry in reply.Rows)
            {
                if (Group.Rows.Read(entry.Key, out _, mayOmitValue: true) is not { } local)
                {
                    OnFailure();
                    return;
                }

                if (entry.Accepted > local.Accepted) newer.Add(entry);
            }

            _failures = 0;
            _wasAlwaysActive &= reply.Report.Role == GroupRole.Active;
            if (_newer.IsEmpty)
            {
                (_newer, _hasLastPage) = ([.. newer.Select(static entry => entry.Key)], reply.IsLast);
                if (!reply.Rows.IsEmpty) _cursor = reply.Rows[^1].Key;
                Advance();
                return;
            }

            // This voter has promised nothing in the epoch, so copying one of its ballots amounts to accepting it.
            // That includes the promise of the next ballot, on which the proposer relies if the accept arrives later.
            _newer = _newer[Math.Min(reply.Rows.Length, _newer.Length)..];
            foreach (var entry in newer) Node.ReportToWatchers(entry.Key);
            var changes = newer.Select(row => Group.Rows.Put(row.Key, ConsistentRow.Accept(row.Accepted, row.Record)));
            Node.Write([.. changes], Advance);
        }

        private void Advance()
        {
            if (_isStopped) return;
            if (!_newer.IsEmpty || !_hasLastPage)
            {
                Continue();
                return;
            }

            var isActiveVoter = _wasAlwaysActive;
            if (isActiveVoter || Group.Configuration.IndexOf(source) < 0)
            {
                Stop();
            }
            else
            {
                (_cursor, _hasLastPage, _wasAlwaysActive, _isCounted) = (null, false, true, true);
                OnFailure();
            }

            onRead(isActiveVoter);
        }
    }
}
