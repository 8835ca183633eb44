namespace Dynamo.Core;

/// <summary>The name of a cluster node, chosen by the administrator and recorded in its data directory.</summary>
/// <remarks>
/// A node is identified by its name, so it may restart at another address. Names are compared ordinally, which gives
/// the same order on every machine. <c>default</c> means no node.
/// </remarks>
public readonly struct NodeId : IEquatable<NodeId>, IComparable<NodeId>
{
    /// <summary>The maximum length of a name, in characters.</summary>
    public const int MaxLength = 64;

    private readonly string? _name;

    /// <summary>Creates an id from a trusted name; use <see cref="TryParse"/> to validate input.</summary>
    public NodeId(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        _name = name;
    }

    /// <summary>The name; empty for <c>default</c>.</summary>
    public string Name => _name ?? "";

    /// <summary>Whether this is <c>default</c>, the absence of a node.</summary>
    public bool IsNone => _name is null;

    /// <summary>Attempts to parse a name of 1..64 ASCII letters, digits, '-', '_' and '.'.</summary>
    public static bool TryParse(string? text, out NodeId node)
    {
        node = default;
        if (string.IsNullOrEmpty(text) || text.Length > MaxLength) return false;
        foreach (var c in text)
            if (!char.IsAsciiLetterOrDigit(c) && c is not ('-' or '_' or '.')) return false;
        node = new NodeId(text);
        return true;
    }

    public static bool operator ==(NodeId a, NodeId b) => a.Equals(b);

    public static bool operator !=(NodeId a, NodeId b) => !a.Equals(b);

    public bool Equals(NodeId other) => ReferenceEquals(_name, other._name) || _name == other._name;

    public override bool Equals(object? obj) => obj is NodeId other && Equals(other);

    public int CompareTo(NodeId other) =>
        ReferenceEquals(_name, other._name) ? 0 : string.CompareOrdinal(_name, other._name);

    public override int GetHashCode() => (int)StableHash.Of(Name);

    public override string ToString() => _name ?? "(none)";
}
