using System.Globalization;
using System.Net;
using System.Net.Http.Json;
using Dynamo.Testing;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos;

/// <summary>
/// A client of set CRDTs at one node. An element is the ID of the add that inserted it. The history records an add as a
/// put and a remove as a delete.
/// </summary>
internal sealed class SetClient(string name, HttpClient http, string url, int node, SharedLoadState state)
{
    /// <summary>The bucket of all sets.</summary>
    public const string Bucket = "sets";

    /// <summary>Adds a new element and returns whether the add was acknowledged.</summary>
    public async Task<bool> Add(string set)
    {
        var (id, began) = (state.NextId(), HistoryLine.Now);
        return Note(id, LoadKind.Put, set, began, await Update(set, new { add = Text(id) })).Succeeded;
    }

    /// <summary>Removes an element, using the context of the read that returned it.</summary>
    public async Task Remove(string set, long element, string context)
    {
        var (id, began) = (state.NextId(), HistoryLine.Now);
        var error = await Update(set, new { remove = Text(element), context });
        Note(id, LoadKind.Delete, set, began, error, given: element, context);
    }

    /// <summary>Reads a set; null when that failed.</summary>
    public async Task<(IReadOnlyList<long> Elements, string Context)?> Read(string set, bool atTheEnd = false)
    {
        var (id, began) = (state.NextId(), HistoryLine.Now);
        (IReadOnlyList<long> Elements, string Context)? shown = null;
        var reply = await HttpReply.Send(http, HttpMethod.Get, Url(set));
        if (reply.Status == HttpStatusCode.NotFound) shown = ([], "");
        else if (reply.IsSuccess && NodeLauncher.JsonOf(reply.Body) is { } json)
        {
            var elements = json.GetProperty("value").EnumerateArray()
                .Select(static e => long.Parse(e.GetString()!, CultureInfo.InvariantCulture));
            shown = ([.. elements], json.GetProperty("context").GetString()!);
        }

        var error = shown is null ? reply.Error ?? "The response is not JSON." : null;
        Note(id, LoadKind.Get, set, began, error, atTheEnd: atTheEnd, shown: shown?.Elements);
        return shown;
    }

    private async Task<string?> Update(string set, object update) =>
        (await HttpReply.Send(http, HttpMethod.Post, Url(set), JsonContent.Create(update))).Error;

    private HistoryLine Note(
        long id, LoadKind kind, string set, long began, string? error, long? given = null, string? context = null,
        bool atTheEnd = false, IReadOnlyList<long>? shown = null)
    {
        var line = new HistoryLine
        {
            Id = id,
            Client = name,
            Node = node,
            Kind = kind,
            Key = set,
            Began = began,
            Ended = HistoryLine.Now,
            Succeeded = error is null,
            AtTheEnd = atTheEnd ? true : null,
            Error = error,
            Given = given is { } element ? [element] : null,
            Context = context,
            Shown = shown is { Count: > 0 } ? shown : null,
        };
        state.Record(line);
        return line;
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private string Url(string set) => $"{url}/buckets/{Bucket}/datatypes/{set}";
}
