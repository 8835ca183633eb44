using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The state of a client-coordinated get.</summary>
internal enum Agreement
{
    /// <summary>Too few owners have responded so far.</summary>
    Open,

    /// <summary>A read quorum of owners has returned the same versions.</summary>
    Reached,

    /// <summary>The responses conflict or are insufficient, so a node must coordinate the get.</summary>
    Failed,
}

/// <summary>Compares the owners' responses to a client-coordinated get, and decides whether they settle it.</summary>
/// <remarks>
/// A client can compare versions but cannot merge them, because only nodes create causal contexts. If R owners agree,
/// their result is the one that a coordinator would return after hearing the same owners. Any disagreement before that
/// hands the get to a node, which reads again, merges and repairs. For R = 2, with responses in order of arrival:
/// <code>
///   v7 v7      returns v7                      v7 v8             a node merges
///   v7 reject  waits for the third owner       v7 reject reject  a node finds fallbacks
///   v7 v7 v6   returns v7, repairs the third   N or R differ     bucket properties are changing: a node decides
/// </code>
/// </remarks>
internal sealed class OwnerAgreement(int ownerCount)
{
    private readonly bool[] _responded = new bool[ownerCount];
    private ulong _versionsDigest;
    private int _waiting = ownerCount;

    public Agreement State { get; private set; }

    /// <summary>The first value that an owner returned, which is the result once agreement is reached.</summary>
    public Outcome? Result { get; private set; }

    /// <summary>Whether a late owner has returned versions that differ from the agreed ones.</summary>
    public bool IsStale { get; private set; }

    /// <summary>Whether every owner has responded.</summary>
    public bool IsComplete => _waiting == 0;

    /// <summary>The read quorum that the first owner reported; null until then.</summary>
    public ReadQuorum? Quorum { get; private set; }

    /// <summary>The number of owners that agree with the first response, including its sender.</summary>
    public int Agreeing { get; private set; }

    public bool HasResponded(int owner) => _responded[owner];

    /// <summary>Records an owner's first response. Anything but <see cref="OwnerRead"/> is a rejection.</summary>
    public void OnResponse(int owner, Outcome response)
    {
        if ((uint)owner >= (uint)_responded.Length || _responded[owner]) return;
        _responded[owner] = true;
        _waiting--;
        if (response is OwnerRead read)
        {
            if (Quorum is null) (Quorum, _versionsDigest) = (read.Quorum, read.Versions);
            var same = read.Versions == _versionsDigest;
            if (State == Agreement.Reached) IsStale |= !same;
            if (State != Agreement.Open) return;
            if (!same || read.Quorum != Quorum)
            {
                State = Agreement.Failed;
                return;
            }

            Agreeing++;
            Result ??= read.Shown;
        }

        if (State == Agreement.Open) State = Decide();
    }

    /// <summary>Releases the value when the get ends. Late responses are still checked for staleness.</summary>
    public void Release()
    {
        Result = null;
        if (State == Agreement.Open) State = Agreement.Failed;
    }

    private Agreement Decide()
    {
        if (Quorum is not { } quorum) return _waiting == 0 ? Agreement.Failed : Agreement.Open;
        // Without notfound_ok, empty responses do not count towards R, and a node must apply the rules for not found.
        if (_versionsDigest == 0 && !quorum.NotFoundOk) return Agreement.Failed;
        var needed = Math.Max(1, Math.Max(quorum.R, quorum.PR));
        if (Agreeing >= needed && Result is not null) return Agreement.Reached;
        // Only one owner is asked to send a large value, and that owner may have rejected the request.
        var canStillAgree = Agreeing + _waiting >= needed && (Result is not null || _waiting > 0);
        return canStillAgree ? Agreement.Open : Agreement.Failed;
    }
}

/// <summary>A client-coordinated get: the owners that were queried, and their responses.</summary>
internal sealed class ClientCoordinatedGet(ulong id, GetRequest request, NodeId[] owners, Instant sent, Instant deadline, object caller)
{
    public ulong Id { get; } = id;

    public GetRequest Request { get; } = request;

    /// <summary>The owners, nearest first, at most 16. An owner's index is the attempt number in its correlation ID.</summary>
    public NodeId[] Owners { get; } = owners;

    public Instant Sent { get; } = sent;

    public Instant Deadline { get; } = deadline;

    public object Caller { get; } = caller;

    public OwnerAgreement Agreement { get; } = new(owners.Length);

    /// <summary>The first owner that returned its versions; <c>default</c> if none has.</summary>
    public NodeId FirstResponder { get; set; }

    /// <summary>Whether the get has completed or been handed to a node. Late responses are still processed.</summary>
    public bool IsFinished { get; set; }

    /// <summary>The time of the router's next check. Timers queued for any other time are obsolete.</summary>
    public Instant NextCheck { get; set; }
}
