using System.Diagnostics.CodeAnalysis;
using Akka.Actor;

namespace Dynamo.Client;

/// <summary>The obsolete API for sending over side connections ("lanes"). It sends through Akka.Remote.</summary>
[Obsolete(Replacement), EditorBrowsable(EditorBrowsableState.Never)]
[SuppressMessage("Performance", "CA1822", Justification = "The released members are instance members.")]
public sealed class Lanes : IExtension
{
    /// <summary>A size in bytes that released programs use as the limit for <see cref="TryTellLong"/>.</summary>
    public const int MostLongBytes = (4 << 20) - (16 << 10);

    internal const string Replacement = "All messages travel over Akka.Remote. Use IActorRef.Tell.";

    /// <summary>Returns the extension of an actor system.</summary>
    public static Lanes Of(ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.WithExtension<Lanes, LanesProvider>();
    }

    /// <summary>Sends a message with <see cref="ICanTell.Tell"/>.</summary>
    public void Tell(IActorRef to, ILaneMessage message, IActorRef? sender)
    {
        ArgumentNullException.ThrowIfNull(to);
        to.Tell(message, sender);
    }

    /// <summary>Sends nothing and returns false. The caller must split a message that exceeds the frame size.</summary>
    public bool TryTellLong(IActorRef to, ILaneMessage message, IActorRef? sender)
    {
        ArgumentNullException.ThrowIfNull(to);
        return false;
    }

    /// <summary>Returns whether a side connection to an address exists, which is never the case.</summary>
    public bool LeadTo(Address address) => false;
}

/// <summary>The provider of the <see cref="Lanes"/> extension.</summary>
[Obsolete(Lanes.Replacement), EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LanesProvider : ExtensionIdProvider<Lanes>
{
    public override Lanes CreateExtension(ExtendedActorSystem system) => new();
}

/// <summary>A marker for the messages that <see cref="Lanes"/> accepts. It has no effect on delivery.</summary>
[Obsolete(Lanes.Replacement), EditorBrowsable(EditorBrowsableState.Never)]
public interface ILaneMessage;
