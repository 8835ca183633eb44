using System.Collections.Immutable;
using Dynamo.Core;

namespace Dynamo.Actors;

/// <summary>What a node must know before its actors start.</summary>
public sealed record DynamoActorOptions
{
    /// <summary>The node; a member of <see cref="Founding"/>.</summary>
    public required NodeId Self { get; init; }

    /// <summary>The cluster.</summary>
    public required Founding Founding { get; init; }

    /// <summary>Where the members' actor systems are at first; a node that speaks from elsewhere is believed.</summary>
    public required ImmutableSortedDictionary<NodeId, NodeEndpoint> Endpoints { get; init; }

    /// <summary>
    /// Nodes, each with an endpoint, that a node which is to join turns to beside the first members: they may have gone. None by default.
    /// </summary>
    public ImmutableArray<NodeId> Contacts { get; init; } = [];

    /// <summary>
    /// The secret that context tokens are made with, and that nodes of one cluster have in common; "" takes the cluster's id.
    /// </summary>
    public string ClusterKey { get; init; } = "";

    /// <summary>Keys of other nodes, and of contexts, that are taken as well while the key is changed; none by default.</summary>
    public ImmutableArray<string> OtherClusterKeys { get; init; } = [];

    /// <summary>
    /// A file with all these keys, one a line, <see cref="ClusterKey"/> first, that may change while the node runs; "" by default.
    /// </summary>
    public string ClusterKeyFile { get; init; } = "";

    /// <summary>Times and limits; as documented by default.</summary>
    public NodeSettings Settings { get; init; } = NodeSettings.Standard;

    /// <summary>The link with another cluster that is to be made; null for none.</summary>
    internal LinkSetting? Link { get; init; }

    /// <summary>The machine's clocks.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Whether traces name keys, and not buckets alone; off by default, since a key may be a person's name.</summary>
    public bool TraceKeys { get; init; }

    /// <summary>Returns a summary. The default of a record would print the cluster key.</summary>
    public override string ToString() =>
        $"{nameof(DynamoActorOptions)} {{ Self = {Self}, Cluster = {Founding.ClusterName} }}";
}

/// <summary>Where an actor system listens.</summary>
/// <param name="Host">A host name or an IP address.</param>
/// <param name="Port">The port, 1..65535.</param>
public readonly record struct NodeEndpoint(string Host, int Port);
