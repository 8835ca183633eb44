namespace Dynamo.DynamoDb;

/// <summary>Downloads and checks everything that restore points need. Items and changes are read only once.</summary>
internal sealed class OffsiteVerifier(Timeline timeline)
{
    private readonly Dictionary<string, bool> _bases = [];

    // The last round with damaged changes of each table, by id.
    private readonly Dictionary<string, long> _damagedChanges = [];
    private long _checkedRound, _damagedRound, _unreadableRound;

    /// <summary>A message for each damaged object.</summary>
    public SortedSet<string> Damage { get; } = new(StringComparer.Ordinal);

    /// <summary>The restore points that have passed, oldest first.</summary>
    public List<OffsiteCommit> Intact { get; } = [];

    /// <summary>The newest restore point from which each table can be restored, by name.</summary>
    public SortedDictionary<string, OffsiteCommit> Restorable { get; } = new(StringComparer.Ordinal);

    /// <summary>The names of the tables in the newest restore point whose manifests can be read.</summary>
    public List<string> Tables { get; private set; } = [];

    public string Advice => Intact is [.., var last]
        ? $"The newest intact restore point is {OffsiteCommit.Show(last.Time)}."
        : "There is no intact restore point.";

    /// <summary>Checks consecutive commits, or for null, all.</summary>
    public static async Task<OffsiteVerifier> Run(Timeline timeline, List<OffsiteCommit>? only = null)
    {
        var verifier = new OffsiteVerifier(timeline);
        var commits = only ?? await timeline.ListCommits();
        var expected = only?.FirstOrDefault()?.Round ?? await timeline.ReadFirstRound();
        foreach (var commit in commits)
        {
            if (commit.Round > expected)
                verifier.Damage.Add(timeline.Damaged(OffsiteCommit.PrefixOf(expected) + "-*", null).Message);
            if (commit.Kind == PointKind.None) await verifier.Try(() => timeline.CheckCommit(commit));
            expected = commit.Round + 1;
        }

        if (only is null && await timeline.FindLostCommit(expected) is { } lost)
            verifier.Damage.Add(lost);
        var points = OffsitePoint.Among(commits);
        foreach (var commit in points)
            await verifier.Try(() => verifier.Check(commit, isNewest: commit == points[^1]));
        return verifier;
    }

    /// <summary>Runs a check, and returns false if it has found damage.</summary>
    public async Task<bool> Try(Func<Task> check)
    {
        try
        {
            await check();
            return true;
        }
        catch (OffsiteException damage)
        {
            Damage.Add(damage.Message);
            return false;
        }
    }

    private async Task Check(OffsiteCommit commit, bool isNewest)
    {
        var point = await OffsitePoint.Read(timeline, commit);
        var (floor, name) = (point.Round.Floor, (string?)commit.Manifest());
        for (var round = commit.Round; round >= floor && round > _checkedRound && name is not null; round--)
        {
            var current = name;
            name = null;
            var isReadable = await Try(async () =>
            {
                var manifest = await timeline.GetJson<OffsiteManifest>(current);
                name = manifest.Previous;
                foreach (var pack in manifest.Packs) await CheckChanges(pack, manifest.Round);
            });
            if (!isReadable) _unreadableRound = Math.Max(_unreadableRound, round);
            _damagedRound = Math.Max(_damagedRound, _unreadableRound);
        }

        _checkedRound = commit.Round;
        var tables = point.Round.Tables.Where(static table => table.Value.Base is not null).ToDictionary();
        var isIntact = _damagedRound < floor;
        Tables = [.. tables.Values.Select(static table => table.Name).Order(StringComparer.Ordinal)];
        foreach (var (id, table) in tables)
        {
            var hasBase = true;
            if (table.Base!.Head is { } head && !_bases.TryGetValue(head, out hasBase))
                _bases[head] = hasBase = await Try(() => ReadBase(head));
            isIntact &= hasBase;

            // Every restore reads all changes of its last two rounds.
            var lacksChanges = _damagedRound >= point.Round.Manifest.Round
                || table.Base.ChangedIn <= Math.Max(_unreadableRound, _damagedChanges.GetValueOrDefault(id));
            if (hasBase && !lacksChanges) Restorable[table.Name] = commit;
        }

        if (isIntact && isNewest) await point.ListChanges(timeline, tables.Keys);
        if (isIntact) Intact.Add(commit);
    }

    private async Task CheckChanges(ChangePack pack, long round)
    {
        if (await Try(() => RowPack.Read(timeline, pack.Name))) return;
        _damagedRound = Math.Max(_damagedRound, round);
        foreach (var id in pack.Pages.Keys)
            _damagedChanges[id] = Math.Max(_damagedChanges.GetValueOrDefault(id), round);
    }

    private async Task ReadBase(string? name)
    {
        while (name is not null) name = (await RowPack.Read(timeline, name)).Previous;
    }
}
