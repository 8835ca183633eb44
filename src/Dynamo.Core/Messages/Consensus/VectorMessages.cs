using System.Collections.Immutable;

namespace Dynamo.Core;

/// <summary>A node-local request for a search's candidates, answered by <see cref="ForwardReply"/>.</summary>
internal sealed record FindNearest(RequestId Id, VectorQuery Query, Instant Deadline) : Message, IPollRequest;

/// <summary>A request for a node's nearest terms in all its groups.</summary>
internal sealed record VectorsGet(RequestId Id, VectorQuery Query) : Message, IPollRequest;

/// <summary>The response to <see cref="VectorsGet"/>.</summary>
/// <param name="Id">The request id.</param>
/// <param name="States">The node's state in each partition.</param>
/// <param name="Candidates">The nearest terms.</param>
/// <param name="Scanned">The number of terms that the node has scanned.</param>
internal sealed record VectorsReply(
    RequestId Id, ImmutableArray<VoterState> States, ImmutableArray<VectorCandidate> Candidates, int Scanned)
    : Message, IPollReply
{
    /// <summary>The node's work on the items of an <see cref="ExactSearch"/>, otherwise null.</summary>
    public SearchWork? Work { get; init; }
}

/// <summary>A node-local message that continues work on vectors.</summary>
/// <param name="Owner">The state that began the work. Its successor after a failed write ignores the message.</param>
/// <param name="Run">The step.</param>
internal sealed record VectorStep(object Owner, Action Run) : Message;
