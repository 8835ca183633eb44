using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Configuration;

namespace Dynamo.Client.Tests;

/// <summary>Programs and peers that were built for lanes keep working.</summary>
public sealed class LaneCompatibilityTests : IAsyncLifetime
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);
    private readonly ActorSystem _sender = Create(), _receiver = Create();

    private Address ReceiverAddress => ((ExtendedActorSystem)_receiver).Provider.DefaultAddress;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_sender.Terminate(), _receiver.Terminate());

    [Fact]
    public async Task An_offered_lane_is_closed_unanswered_and_the_obsolete_API_uses_the_association()
    {
        using var limit = new CancellationTokenSource(TestTimeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, ReceiverAddress.Port!.Value, limit.Token);
        var address = Encoding.UTF8.GetBytes(ReceiverAddress.ToString());
        await socket.SendAsync((byte[])[.. "DYNL"u8, 1, (byte)address.Length, 0, .. address], limit.Token);
        try
        {
            Assert.Equal(0, await socket.ReceiveAsync(new byte[1], limit.Token));
        }
        catch (SocketException reset)
        {
            // Released peers treat a reset like the end of the stream.
            Assert.Equal(SocketError.ConnectionReset, reset.SocketErrorCode);
        }

        var received = new TaskCompletionSource<ClientRequests>(TaskCreationOptions.RunContinuationsAsynchronously);
        _receiver.ActorOf(Props.Create(() => new Recipient(received)), "recipient");
        var recipient = await _sender.ActorSelection($"{ReceiverAddress}/user/recipient").ResolveOne(TestTimeout);
#pragma warning disable CS0618 // The obsolete API is the subject of this test.
        var lanes = Lanes.Of(_sender);
#pragma warning restore CS0618
        Assert.False(lanes.TryTellLong(recipient, new ClientRequests(new byte[] { 1 }), ActorRefs.NoSender));
        lanes.Tell(recipient, new ClientRequests(new byte[] { 2 }), ActorRefs.NoSender);
        Assert.Equal([2], (await received.Task.WaitAsync(TestTimeout)).Bytes.ToArray());
        Assert.False(lanes.LeadTo(ReceiverAddress));
    }

    private static ActorSystem Create() => ActorSystem.Create(
        "test",
        ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.lanes = on")
            .WithFallback(PrivateActorSystem.Settings("127.0.0.1")));

    private sealed class Recipient : ReceiveActor
    {
        public Recipient(TaskCompletionSource<ClientRequests> received) =>
            Receive<ClientRequests>(message => received.TrySetResult(message));
    }
}
