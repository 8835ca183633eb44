using System.Text.Json;
using Dynamo.Chaos.Checkers;
using Dynamo.Core;
using Dynamo.Testing;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>A client that repeatedly lists all keys at a random node.</summary>
/// <param name="fleet">The nodes under test.</param>
/// <param name="path">The file of the history.</param>
internal sealed class ListLoad(Fleet fleet, string path) : ClientGroup
{
    private const int PauseMilliseconds = 500;
    private readonly StreamWriter _file = new(path);
    private readonly List<ListLine> _lists = [];

    /// <summary>All listings. Read this only after the client has stopped.</summary>
    public IReadOnlyCollection<ListLine> Lists => _lists;

    /// <summary>Starts the client.</summary>
    public void Start(ulong seed) => Running.Add(Act(new Prng(seed)));

    /// <summary>Makes a final listing at every node, after all faults have healed.</summary>
    public async Task ListEverything()
    {
        for (var node = 0; node < fleet.Count; node++) await List(node, atTheEnd: true);
    }

    public override void Dispose()
    {
        base.Dispose();
        _file.Dispose();
    }

    private async Task Act(Prng random)
    {
        while (!Stopping.IsCancellationRequested)
        {
            var node = random.Below(fleet.Count);
            if (node != fleet.Frozen) await List(node, atTheEnd: false);
            await Task.Delay(1 + random.Below(2 * PauseMilliseconds));
        }
    }

    private async Task List(int node, bool atTheEnd)
    {
        var began = HistoryLine.Now;
        var url = $"{fleet.Testbed.Url(node)}/buckets/{SharedLoadState.Bucket}/keys?keys=true";
        var reply = await HttpReply.Send(fleet.ClientHttp, HttpMethod.Get, url);
        var keys = reply.IsSuccess ? NodeLauncher.JsonOf(reply.Body)?.GetProperty("keys") : null;
        var line = new ListLine
        {
            Node = node,
            Began = began,
            Ended = HistoryLine.Now,
            Names = keys?.EnumerateArray().Select(static key => key.GetString()!).ToHashSet(),
            Error = keys is null ? reply.Error ?? "The response is not JSON." : null,
            AtTheEnd = atTheEnd,
        };
        _lists.Add(line);
        await _file.WriteLineAsync(JsonSerializer.Serialize(line));
    }
}
