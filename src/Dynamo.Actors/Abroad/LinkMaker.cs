using Akka.Actor;
using Dynamo.Client;
using Dynamo.Core;
using Dynamo.Telemetry;

namespace Dynamo.Actors;

/// <summary>Makes the link that the node's settings ask for, and ends when the cluster has had it.</summary>
/// <remarks>It asks a node of the other cluster which cluster that is, as a client would. <see cref="SetLink"/> decides the rest.</remarks>
internal sealed class LinkMaker : UntypedActor, IWithTimers
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromSeconds(1), TellAfter = TimeSpan.FromSeconds(10);
    private readonly NodeWiring _wiring;
    private readonly LinkSetting _setting;
    private readonly SetLink _wanted;
    private readonly List<Place> _places;
    private readonly Ways _ways;
    private readonly Instant _began;
    private RingSnapshot? _there;
    private string _told = "";

    public LinkMaker(NodeWiring wiring, LinkSetting setting)
    {
        (_wiring, _setting, _began) = (wiring, setting, wiring.Clock.Now);
        _wanted = new SetLink(setting.Name, setting.Id, setting.Address);
        _places = AbroadActor.PlacesOf(setting.Address);
        _ways = AbroadActor.WaysOf(Context);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Check), new Check(), CheckEvery);

    protected override void PostStop() => _ways.Close();

    protected override void OnReceive(object message)
    {
        var now = _wiring.Clock.Now;
        switch (message)
        {
            case Check:
                var (self, there) = (Self, _there is { Founding: var founding, FormatLevel: var level } ? (founding, level) : ((Founding, int)?)null);
                _wiring.RingActor.Tell(new AskMembership((ring, effects) => self.Tell(new Tried(_wanted.GoOn(ring, there, now, effects)))));
                break;
            case Tried { Obstacle: null }:
                Context.Stop(Self);
                break;
            case Tried { Obstacle: { } obstacle }:
                _ways.Expire(now);
                foreach (var place in _places) _ways.Ask(place, new RingRequest(null), now);
                Tell(obstacle, now);
                break;
            case Dialled dialled:
                _ways.OnDialled(dialled, new RingRequest(null), now);
                break;
            case RingSnapshot snapshot:
                if (Sender is ClientLine { Place: { } asked }) asked.AskedSince = null;
                _there = snapshot;
                break;
        }
    }

    // Nodes of two clusters seldom begin at the same moment.
    private void Tell(string obstacle, Instant now)
    {
        if (obstacle.Length == 0 || obstacle == _told || now < _began + TellAfter) return;
        _told = obstacle;
        var troubles = _there is not null ? "" : string.Concat(
            _places.Where(static place => place.Trouble.Length > 0).Select(static place => $" {place.Contact}: {place.Trouble}."));
        _wiring.Log(
            EventLevel.Warning, EventNames.LinkNotMade, "dynamo.link",
            $"The link with {_setting.Name} that dynamo.link asks for is not made yet. {obstacle}{troubles}", ("linked", _setting.Name));
    }

    private sealed record Check : INoSerializationVerificationNeeded;

    private sealed record Tried(string? Obstacle) : INoSerializationVerificationNeeded;
}
