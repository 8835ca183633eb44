using System.Text.Json;

namespace Dynamo.Http;

/// <summary>Writes a ring as JSON: owners by name, and replicas as indexes into the node list.</summary>
internal static class RingJson
{
    /// <summary>
    /// Writes the ring with <paramref name="n"/> replicas per partition, plus any ownership changes in progress. The
    /// membership is null if the node does not know it yet.
    /// </summary>
    public static void Write(Utf8JsonWriter json, Ring ring, int n, MembershipStatus? membership)
    {
        json.WriteStartObject();
        json.WriteNumber("partitions", ring.PartitionCount);
        WriteOwners(json, "owners", ring);
        json.WriteStrings("nodes", ring.Nodes.ToArray().Select(static node => node.Name));
        WriteReplicas(json, ring, n);
        if (membership?.Next is { } next) WriteChange(json, membership.Settled.Ring, next.Ring);
        else json.WriteNull("change");
        json.WriteEndObject();
    }

    private static void WriteOwners(Utf8JsonWriter json, string name, Ring ring) => json.WriteStrings(
        name, Enumerable.Range(0, ring.PartitionCount).Select(p => ring.OwnerOf(new PartitionId(p)).Name));

    private static void WriteReplicas(Utf8JsonWriter json, Ring ring, int n)
    {
        json.WriteStartArray("replicas");
        for (var p = 0; p < ring.PartitionCount; p++)
        {
            json.WriteStartArray();
            foreach (var owner in ring.PreferenceList(new PartitionId(p), Math.Min(n, ring.Nodes.Length)))
                json.WriteNumberValue(ring.IndexOf(owner));
            json.WriteEndArray();
        }

        json.WriteEndArray();
    }

    private static void WriteChange(Utf8JsonWriter json, Ring settled, Ring next)
    {
        json.WriteStartObject("change");
        WriteOwners(json, "owners", settled);
        WriteOwners(json, "owners_next", next);
        json.WriteStartArray("moved");
        for (var p = 0; p < next.PartitionCount; p++)
            if (settled.OwnerOf(new PartitionId(p)) != next.OwnerOf(new PartitionId(p))) json.WriteNumberValue(p);
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
