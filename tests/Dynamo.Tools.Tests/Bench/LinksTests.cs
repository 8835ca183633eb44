using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Dynamo.Chaos.Beds;
using Dynamo.Prerequisites;

namespace Dynamo.Bench.Tests;

/// <summary>Tests simulated link latency, where network namespaces are permitted.</summary>
public sealed class LinksTests
{
    [HostsFact]
    public async Task A_link_adds_its_configured_delay_in_each_direction()
    {
        using var bed = NamespaceTestbed.TryMake($"dyntest{Environment.ProcessId}-", 1, 1, out var reason);
        Assert.True(bed is not null, reason);
        bed.Switch.SetAll(new PacketConditions(0, TimeSpan.FromMilliseconds(20), TimeSpan.Zero));
        var fastest = TimeSpan.MaxValue;
        for (var i = 0; i < 3; i++)
        {
            using var socket = bed.ClientSocket();
            var began = Stopwatch.GetTimestamp();
            // The port is closed, but a refused connection also takes one round trip.
            await Assert.ThrowsAnyAsync<SocketException>(() => socket.ConnectAsync(IPAddress.Parse(bed.Host(0)), bed.HttpPort(0)));
            var took = Stopwatch.GetElapsedTime(began);
            fastest = took < fastest ? took : fastest;
        }

        // Only a lower bound, which a busy machine cannot break.
        Assert.InRange(fastest, TimeSpan.FromMilliseconds(40), TimeSpan.MaxValue);
    }
}
