using System.Text.Json;

namespace Dynamo.Bench.Processes;

/// <summary>Counters from /stats, summed over all nodes.</summary>
internal sealed record FleetStats
{
    /// <summary>Gets and puts received from clients.</summary>
    public required long Requests { get; init; }

    /// <summary>Messages sent between nodes for those requests.</summary>
    public required long Messages { get; init; }

    /// <summary>Transport frames that carried those messages.</summary>
    public required long Frames { get; init; }

    /// <summary>Stored records, counting each replica of a key.</summary>
    public required long Copies { get; init; }

    /// <summary>Resident memory in bytes.</summary>
    public required long Memory { get; init; }

    /// <summary>The bytes of <see cref="Memory"/> that the bounded row caches use.</summary>
    public required long Cached { get; init; }

    /// <summary>Pending work: requests in flight, queued writes and hints.</summary>
    public required long InFlight { get; init; }

    /// <summary>Sums the nodes' /stats responses.</summary>
    public static FleetStats Sum(IReadOnlyCollection<JsonElement> answers)
    {
        return new FleetStats
        {
            Requests = Of("node_gets_total") + Of("node_puts_total"),
            Messages = Of("link_request_messages_sent_total"),
            Frames = Of("link_request_frames_sent_total"),
            Copies = Of("keys"),
            Memory = Of("memory_total"),
            Cached = Of("storage_row_cache_bytes"),
            InFlight = Of("requests_in_flight") + Of("storage_queued_writes") + Of("hints"),
        };

        long Of(string name) => answers.Sum(answer => answer.GetProperty(name).GetInt64());
    }

    /// <summary>
    /// Returns the remote messages per operation since an earlier snapshot: those between nodes, plus a request and a
    /// response per client attempt. Retries therefore count.
    /// </summary>
    public double MessagesPerOperation(FleetStats before, long operations) =>
        (Messages - before.Messages + (2.0 * (Requests - before.Requests))) / operations;

    /// <summary>Returns the memory growth in bytes per added replica, excluding the row caches.</summary>
    public double BytesPerCopy(FleetStats before) => (Memory - Cached - before.Memory + before.Cached) / (double)(Copies - before.Copies);
}
