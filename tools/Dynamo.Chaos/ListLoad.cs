using System.Text.Json;
using Dynamo.Chaos.Checkers;
using Dynamo.Core;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>A client that repeatedly lists all keys at a random node.</summary>
internal sealed class ListLoad : IDisposable
{
    private const int PauseMilliseconds = 500;
    private readonly Fleet _fleet;
    private readonly HttpClient _http;
    private readonly StreamWriter _file;
    private readonly List<ListLine> _lists = [];
    private readonly CancellationTokenSource _stop = new();
    private Task _client = Task.CompletedTask;

    /// <summary>Prepares the client, which writes its history to <paramref name="path"/>.</summary>
    public ListLoad(Fleet fleet, string path)
    {
        _fleet = fleet;
        _http = new HttpClient(fleet.Testbed.HttpHandler()) { Timeout = LoadDrivers.RequestTimeout };
        _file = new StreamWriter(path);
    }

    /// <summary>All listings. Read this only after the client has stopped.</summary>
    public IReadOnlyCollection<ListLine> Lists => _lists;

    /// <summary>Starts the client.</summary>
    public void Start(ulong seed) => _client = Act(new Prng(seed));

    /// <summary>Stops the client and waits for the request in flight.</summary>
    public async Task Stop()
    {
        await _stop.CancelAsync();
        await _client;
    }

    /// <summary>Makes a final listing at every node, after all faults have healed.</summary>
    public async Task ListEverything()
    {
        for (var node = 0; node < _fleet.Count; node++) await List(node, atTheEnd: true);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _file.Dispose();
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task Act(Prng random)
    {
        while (!_stop.IsCancellationRequested)
        {
            var node = random.Below(_fleet.Count);
            if (node != _fleet.Frozen) await List(node, atTheEnd: false);
            await Task.Delay(1 + random.Below(2 * PauseMilliseconds));
        }
    }

    private async Task List(int node, bool atTheEnd)
    {
        var began = HistoryLine.Now;
        HashSet<string>? names = null;
        string? error = null;
        try
        {
            var url = $"{_fleet.Testbed.Url(node)}/buckets/{SharedLoadState.Bucket}/keys?keys=true";
            using var response = await _http.GetAsync(new Uri(url));
            var body = await response.Content.ReadAsStringAsync();
            if (response.IsSuccessStatusCode)
            {
                using var json = JsonDocument.Parse(body);
                names = [.. json.RootElement.GetProperty("keys").EnumerateArray().Select(static k => k.GetString()!)];
            }
            else error = $"{(int)response.StatusCode} {body.Trim()}";
        }
        catch (Exception fault) when (fault is HttpRequestException or TaskCanceledException or IOException or JsonException)
        {
            error = fault.Message;
        }

        var line = new ListLine
        {
            Node = node,
            Began = began,
            Ended = HistoryLine.Now,
            Names = names,
            Error = error,
            AtTheEnd = atTheEnd,
        };
        _lists.Add(line);
        await _file.WriteLineAsync(JsonSerializer.Serialize(line));
    }
}
