using System.Text;
using Dynamo.Client;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>A client that keeps a copy of a bucket, and learns of changes only from a watch.</summary>
/// <remarks>
/// It follows the documented recipe: list the bucket after the start and after each reset, and read every listed or
/// reported key from a majority of its owners until that succeeds.
/// </remarks>
internal sealed class WatchMirror(Simulator simulator, string name, string bucket, string prefix, Prng random)
{
    public static readonly GetOptions Majority = new() { PR = QuorumSize.Quorum };

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    // The keys that are being read, and whether each has been reported again since its read began.
    private readonly Dictionary<string, bool> _reading = [];
    private SimulatedNode? _node;
    private string _cursor = "";
    private int _listing;
    private bool _isListing = true, _isStopped;

    public string Name => name;

    public string Prefix => prefix;

    /// <summary>The values of each key that exists, as <see cref="Describe"/> returns them.</summary>
    public SortedDictionary<string, string> Values { get; } = new(StringComparer.Ordinal);

    public int Resets { get; private set; }

    /// <summary>The longest pause between two polls, as for a slow or disconnected consumer.</summary>
    public TimeSpan LongestPause { get; set; }

    /// <summary>Whether the mirror has loaded the bucket and has no reads in flight.</summary>
    public bool IsIdle => !_isListing && _reading.Count == 0;

    /// <summary>Returns the puts whose values a get has found, or null if it found none.</summary>
    public static string? Describe(Outcome outcome) => outcome is Found found
        ? string.Join(' ', found.Siblings.Select(static sibling => Operation.IdOf(sibling.Value)).Order())
        : null;

    public void Start() => Poll();

    public void Stop() => _isStopped = true;

    private void Poll()
    {
        // Like the real client, it usually stays with one node.
        if (_node is null || random.Chance(0.1)) _node = AnyNode();
        var request = new WatchRequest(bucket, Encoding.UTF8.GetBytes(prefix), _cursor, WatchRequest.DefaultWait);
        Send(_node, request, outcome =>
        {
            if (outcome is not WatchPage page)
            {
                _node = null;
                Retry(Poll);
                return;
            }

            foreach (var change in page.ToEvents(_cursor)) OnEvent(change);
            _cursor = page.Cursor;
            var pauses = LongestPause > TimeSpan.Zero && random.Chance(0.05);
            simulator.After(1 + random.Below(pauses ? (int)LongestPause.TotalMicroseconds : 2_000), Poll);
        });
    }

    private void OnEvent(WatchEvent change)
    {
        if (simulator.Trace.Tells) simulator.Log(name, $"watch event: {change}");
        if (change.Kind == WatchEventKind.Changed)
        {
            Refresh(change.Key);
            return;
        }

        if (change.Kind == WatchEventKind.Reset) Resets++;
        Values.Clear();
        foreach (var key in _reading.Keys.ToList()) _reading[key] = true;
        _isListing = true;
        List(++_listing);
    }

    private void List(int listing)
    {
        if (listing != _listing) return;
        Send(AnyNode(), new ListRequest(bucket), outcome =>
        {
            if (listing != _listing) return;
            if (outcome is not Listing page)
            {
                Retry(() => List(listing));
                return;
            }

            foreach (var key in page.Names.Select(static key => Encoding.UTF8.GetString(key.Span)))
                if (key.StartsWith(prefix, StringComparison.Ordinal)) Refresh(key);
            _isListing = !page.Last;
        });
    }

    // One read per key at a time, so that an older response cannot overwrite a newer one.
    private void Refresh(string key)
    {
        if (_reading.ContainsKey(key)) _reading[key] = true;
        else Read(key);
    }

    private void Read(string key)
    {
        _reading[key] = false;
        Send(AnyNode(), new GetRequest(Key.Of(bucket, key), Majority), outcome =>
        {
            if (outcome is not { IsSuccess: true })
            {
                Retry(() => Read(key));
                return;
            }

            if (simulator.Trace.Tells) simulator.Log(name, $"mirrors {bucket}/{key}: {TraceFormatter.Of(outcome)}");
            if (Describe(outcome) is { } values) Values[key] = values;
            else Values.Remove(key);
            if (_reading[key]) Read(key);
            else _reading.Remove(key);
        });
    }

    // Sends in a later event, because this may be called while a node's effects are being applied.
    private void Send(SimulatedNode node, ClientRequest request, Action<Outcome?> done) => simulator.After(100, () =>
    {
        if (!_isStopped) simulator.Request(node, request, done);
    });

    private void Retry(Action action) => simulator.After(random.Delay(RetryDelay), action);

    private SimulatedNode AnyNode()
    {
        var nodes = simulator.ResponsiveTargets is { Count: > 0 } responsive ? responsive : simulator.Nodes;
        return nodes[random.Below(nodes.Count)];
    }
}
