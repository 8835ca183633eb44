using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node-local request for the candidates of a vector search. The caller must read each of them.</summary>
internal sealed record NearestRequest(VectorQuery Query, TimeSpan Timeout) : ClientRequest;

/// <summary>The response to a <see cref="NearestRequest"/>.</summary>
/// <param name="Candidates">The candidates, nearest first. They are fewer than the limit only if none is left.</param>
/// <param name="Scanned">The most terms that any node has scanned.</param>
internal sealed record Nearest(ImmutableArray<VectorCandidate> Candidates, int Scanned) : Outcome
{
    public override bool IsSuccess => true;

    public override string Sentence => $"{Candidates.Length} candidates.";
}
