using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Testing.Load;

/// <summary>State shared by load clients: the key space, the operation IDs and the history sink.</summary>
/// <param name="first">The first ID. Each process that contributes to one history uses a different one.</param>
/// <param name="step">The ID increment, which is the number of such processes.</param>
/// <param name="keys">The number of keys, named k0, k1 and so on.</param>
/// <param name="record">Receives each history line; called concurrently.</param>
public sealed class SharedLoadState(long first, long step, int keys, Action<HistoryLine> record)
{
    /// <summary>The bucket of every key.</summary>
    public const string Bucket = "chaos";

    private long _last = first - step;

    /// <summary>How many keys there are.</summary>
    public int Keys => keys;

    /// <summary>Returns the next operation ID.</summary>
    public long NextId() => Interlocked.Add(ref _last, step);

    /// <summary>Adds a line.</summary>
    public void Record(HistoryLine line) => record(line);

    /// <summary>The name of a key.</summary>
    public static string KeyName(int index) => string.Create(CultureInfo.InvariantCulture, $"k{index}");
}

/// <summary>
/// A client that reads random keys and then puts or deletes them with the context it read, or occasionally without one.
/// </summary>
/// <param name="name">The client's name in the history.</param>
/// <param name="target">The destination of its requests.</param>
/// <param name="book">The state shared with other clients.</param>
/// <param name="seed">The seed for its random choices.</param>
/// <param name="pause">The mean pause between rounds.</param>
public sealed class LoadClient(string name, ILoadTarget target, SharedLoadState book, ulong seed, TimeSpan pause)
{
    // The context of this client's last put of each key, used for another put without a read, as in the paper.
    private readonly Dictionary<string, (ReadOnlyMemory<byte> Context, long Put)> _own = [];
    private readonly Prng _random = new(seed);

    /// <summary>Runs until cancelled.</summary>
    public async Task Run(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await Act();
            var microseconds = 1 + _random.Below((int)(2 * pause.TotalMicroseconds));
            try
            {
                await Task.Delay(TimeSpan.FromMicroseconds(microseconds), stop);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <summary>One round.</summary>
    public async Task Act()
    {
        var key = SharedLoadState.KeyName(_random.Below(book.Keys));
        var roll = _random.Below(100);
        if (roll < 4)
        {
            await Put(key, default, []);
            return;
        }

        if (roll < 14 && _own.TryGetValue(key, out var own))
        {
            await Put(key, own.Context, [own.Put]);
            return;
        }

        var read = await Get(key);
        if (!read.Succeeded || roll < 40) return;
        if (roll < 88) await Put(key, read.Context, read.Shown);
        else if (!read.Context.IsEmpty) await Delete(key, read.Context, read.Shown);
    }

    /// <summary>Reads a key.</summary>
    public async Task<LoadResponse> Get(string key, bool atTheEnd = false)
    {
        var (id, began) = (book.NextId(), HistoryLine.Now);
        var response = await target.Get(key);
        Note(id, LoadKind.Get, key, began, response, default, [], atTheEnd);
        return response;
    }

    /// <summary>Writes a key.</summary>
    /// <param name="key">The key's name.</param>
    /// <param name="context">The context from an earlier response; empty for a blind put.</param>
    /// <param name="given">The puts whose values that response returned.</param>
    public async Task<LoadResponse> Put(string key, ReadOnlyMemory<byte> context, IReadOnlyList<long> given)
    {
        var (id, began) = (book.NextId(), HistoryLine.Now);
        var response = await target.Put(key, id, context);
        if (response.Succeeded) _own[key] = (response.Context, id);
        Note(id, LoadKind.Put, key, began, response, context, given);
        return response;
    }

    /// <summary>Deletes the values that an earlier response returned.</summary>
    /// <inheritdoc cref="Put"/>
    public async Task<LoadResponse> Delete(string key, ReadOnlyMemory<byte> context, IReadOnlyList<long> given)
    {
        var (id, began) = (book.NextId(), HistoryLine.Now);
        _own.Remove(key);
        var response = await target.Delete(key, context);
        Note(id, LoadKind.Delete, key, began, response, context, given);
        return response;
    }

    private void Note(
        long id, LoadKind kind, string key, long began, LoadResponse response, ReadOnlyMemory<byte> context,
        IReadOnlyList<long> given, bool atTheEnd = false) => book.Record(new HistoryLine
        {
            Id = id, Client = name, Node = target.Node, Kind = kind, Key = key, Began = began, Ended = HistoryLine.Now,
            Succeeded = response.Succeeded, Nothing = response.Nothing ? true : null, AtTheEnd = atTheEnd ? true : null,
            Error = response.Error,
            Given = given.Count == 0 ? null : given,
            Context = context.IsEmpty ? null : Convert.ToBase64String(context.Span),
            Shown = response.Shown.Count == 0 ? null : response.Shown,
        });
}
