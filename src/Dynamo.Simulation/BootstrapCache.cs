using System.Globalization;
using System.Runtime.CompilerServices;
using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>Caches bootstrap configurations and their rings, since thousands of seeds share a few of them.</summary>
internal static class BootstrapCache
{
    private const int TargetN = 3;
    private static readonly Dictionary<(int Nodes, int Partitions, string Prefix), Founding> Foundings = [];
    private static readonly ConditionalWeakTable<Founding, Ring> Rings = [];

    /// <summary>Returns the bootstrap configuration for nodes n1, n2, …, or with another name prefix.</summary>
    public static Founding Founding(int nodes, int partitions, string prefix = "n")
    {
        lock (Foundings)
        {
            if (Foundings.TryGetValue((nodes, partitions, prefix), out var known)) return known;
            // Pad the numbers so that names sort in numeric order.
            var width = nodes < 10 ? "0" : nodes < 100 ? "00" : "000";
            var members = Enumerable.Range(1, nodes).Select(i => new RingMember(new NodeId(prefix + i.ToString(width, CultureInfo.InvariantCulture))));
            if (!Core.Founding.TryCreate("simulated", partitions, TargetN, members, out var founding, out var error))
                throw new ArgumentException(error);
            Foundings.Add((nodes, partitions, prefix), founding);
            return founding;
        }
    }

    /// <summary>Returns the initial ring of a bootstrap configuration.</summary>
    public static Ring RingOf(Founding founding) => Rings.GetValue(founding, static f => f.ToRing());
}
