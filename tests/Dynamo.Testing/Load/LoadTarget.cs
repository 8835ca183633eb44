namespace Dynamo.Testing.Load;

/// <summary>The response to a load client's request.</summary>
/// <param name="Succeeded">Whether it succeeded. A get that finds nothing counts as successful.</param>
/// <param name="Error">The error, or null on success.</param>
/// <param name="Context">The returned context; empty for none.</param>
/// <param name="Shown">The puts whose values were returned.</param>
/// <param name="Nothing">Whether a delete found nothing to delete.</param>
public sealed record LoadResponse(
    bool Succeeded, string? Error, ReadOnlyMemory<byte> Context, IReadOnlyList<long> Shown, bool Nothing = false)
{
    /// <summary>Creates a failed response.</summary>
    public static LoadResponse Failed(string error) => new(false, error, default, []);
}

/// <summary>
/// The destination of a client's requests: a node over HTTP, or the client library. Failures caused by faults are
/// returned, not thrown.
/// </summary>
public interface ILoadTarget
{
    /// <summary>The node, from 0; null when the library chooses.</summary>
    int? Node { get; }

    /// <summary>Reads a key.</summary>
    Task<LoadResponse> Get(string key);

    /// <summary>Writes a number under a key.</summary>
    Task<LoadResponse> Put(string key, long value, ReadOnlyMemory<byte> context);

    /// <summary>Deletes a key.</summary>
    Task<LoadResponse> Delete(string key, ReadOnlyMemory<byte> context);
}
