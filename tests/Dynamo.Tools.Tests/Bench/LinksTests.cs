using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Dynamo.Bench.Scenarios;
using Dynamo.Chaos.Beds;
using Dynamo.Prerequisites;

namespace Dynamo.Bench.Tests;

/// <summary>
/// Tests simulated link latency (where network namespaces are permitted) and the detection of leftover namespaces.
/// </summary>
public sealed class LinksTests
{
    [Theory]
    [InlineData("dynchaos1", false)]
    [InlineData("dynbench", false)]
    [InlineData("dynbench12", false)]
    [InlineData("dynbenchother-1", false)]
    [InlineData("dynbench1-c", false)]
    [InlineData("dynbench2147483647-1", true)]
    public void A_namespace_is_a_leftover_once_its_process_has_exited(string name, bool isLeft) =>
        Assert.Equal(isLeft && OperatingSystem.IsLinux(), OperatingSystem.IsLinux() && PlacesScenario.IsLeftover(name));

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
        // The IP and TCP headers are 20 bytes each.
        Assert.True(bed.Switch.Bytes(1, 0) >= 3 * 40 && bed.Switch.Bytes(0, 1) >= 3 * 40);
    }
}
