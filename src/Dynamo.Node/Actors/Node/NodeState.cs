using System.Collections.Immutable;
using Dynamo.Core;
using Dynamo.Core.Failure;
using Dynamo.Core.Membership;
using Dynamo.Core.Peers;
using Dynamo.Core.Restoring;
using Dynamo.Storage;

namespace Dynamo.Actors;

/// <summary>The values that a node's actors publish. Each has one writer and may be read on any thread.</summary>
internal sealed class NodeState(ClusterKeys keys, IStorageEngine? backup)
{
    /// <summary>The current cluster keys. <see cref="ClusterKeyFile"/> replaces them.</summary>
    public volatile ClusterKeys Keys = keys;

    /// <summary>The last view that <see cref="RingActor"/> published; null before the first.</summary>
    public volatile ClusterView? View;

    /// <summary>The nodes' addresses, as known to <see cref="PeerActor"/>.</summary>
    public volatile ImmutableSortedDictionary<NodeId, PeerUrls> Peers =
        ImmutableSortedDictionary<NodeId, PeerUrls>.Empty;

    /// <summary>The peers whose handshakes <see cref="PeerActor"/> recently rejected.</summary>
    public volatile IReadOnlyList<RefusedNode> RejectedPeers = [];

    /// <inheritdoc cref="PeerConnections.Waiting"/>
    public volatile ImmutableSortedDictionary<NodeId, string> WaitingNodes =
        ImmutableSortedDictionary<NodeId, string>.Empty;

    /// <summary>This node's advertised HTTP URL; "" for none.</summary>
    public volatile string HttpUrl = "";

    /// <summary>The connection errors while no node of the linked cluster is reachable; otherwise null.</summary>
    public volatile string? RemoteClusterError;

    /// <summary>Returns why a remote client's request may not change anything, or null if it may.</summary>
    /// <remarks>The tokens belong to the HTTP server, which starts after the actors.</remarks>
    public volatile Func<BucketAdminRequest, DynamoError?> Authorize = static _ => new(
        ErrorCode.Unavailable, "The node is still starting, or its host does not let clients administer it.");

    /// <summary>Returns the audit log's name for the sender of a request; null without an HTTP server.</summary>
    public volatile Func<BucketAdminRequest, string>? CallerOf;

    /// <summary>The host's <see cref="MembershipMachine.MayLeave"/>; null if it has no health checks.</summary>
    public volatile Func<RingVersion, bool>? MayLeave;

    private volatile RestoreProgress? _restore;
    private double _backgroundShare = 1, _transferRate = double.MaxValue;

    /// <summary>The share of capacity left for background work, as published by the coordinator.</summary>
    public double BackgroundShare
    {
        get => Volatile.Read(ref _backgroundShare);
        set => Volatile.Write(ref _backgroundShare, value);
    }

    /// <summary>The bytes per second that transfers may use, as published by the coordinator.</summary>
    public double TransferRate
    {
        get => Volatile.Read(ref _transferRate);
        set => Volatile.Write(ref _transferRate, value);
    }

    /// <summary>The backup that the node is being restored from; null for none.</summary>
    public IStorageEngine? Backup { get; private set; } = backup;

    /// <summary>The progress of the restore; null if there is none. The backup is released when it ends.</summary>
    public RestoreProgress? Restore
    {
        get => _restore;
        set
        {
            _restore = value;
            if (value is not { IsOver: true } || Backup is null) return;
            Backup = null;
            Restored.TrySetResult();
        }
    }

    /// <summary>Completes when the backup is no longer being read.</summary>
    public TaskCompletionSource Restored { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes when the node can stop without interrupting a request.</summary>
    public TaskCompletionSource Drained { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with the store's initial content when the node must restart with an empty store.</summary>
    public TaskCompletionSource<IReadOnlyList<StoreChange>> ResetRequired { get; } =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>A node's addresses.</summary>
/// <param name="Address">Its actor system, such as <c>akka.tcp://dynamo@127.0.0.1:9001</c>.</param>
/// <param name="HttpUrl">Its HTTP address, "" when not known.</param>
/// <param name="IsHeard">Whether the node has been heard at that address since this process started.</param>
internal sealed record PeerUrls(string Address, string HttpUrl, bool IsHeard);
