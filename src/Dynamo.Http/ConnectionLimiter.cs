using System.Net;
using Dynamo.Platform;
using Dynamo.Telemetry;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.Extensions.Logging;

namespace Dynamo.Http;

/// <summary>Takes the connections of clients in while there are files for them, and leaves some for the store, for threads and for other nodes.</summary>
/// <remarks>
/// When files are scarce, the connection that has been silent for longest makes room: one that has not asked anything yet, or nothing that
/// needs the token. When none is silent, the new one is refused. HTTP and protocol buffers share one room, as all nodes of a process do.
/// Kestrel's own limit would come too late: it counts a connection when a thread has time for it, and takes hundreds until then.
/// </remarks>
/// <param name="isFull">Whether a connection that has just been taken is one too many.</param>
internal sealed class ConnectionLimiter(Func<bool> isFull)
{
    // What is refused in words keeps its file for a moment.
    private const int MostToldAtOnce = 16;

    // To look how many files are open takes a millisecond, so it is not done for each connection of a flood.
    private const int MostEndedAtOnce = 32;
    private readonly LinkedList<Place> _silent = [];
    private int _hasSaid, _told, _places;

    /// <summary>That of this process.</summary>
    public static ConnectionLimiter OfProcess { get; } = new(new FileReserve(8).IsTouched);

    /// <summary>Lets all that a transport takes through here first.</summary>
    /// <param name="transport">The transport.</param>
    /// <param name="log">Is told once that files are scarce.</param>
    /// <param name="refusal">What a connection that is refused reads; nothing where it would expect TLS.</param>
    public IConnectionListenerFactory Before(IConnectionListenerFactory transport, ILogger log, byte[] refusal) => new Transport(this, transport, log, refusal);

    private bool Admits(ConnectionContext connection, ILogger log, byte[] refusal)
    {
        var hasPlace = Volatile.Read(ref _places) > 0 && Interlocked.Decrement(ref _places) >= 0;
        if (!hasPlace && isFull() && !MakeRoom(log))
        {
            _ = Refuse(connection, refusal);
            return false;
        }

        if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket) LostPeer.Notice(socket);
        var place = new Place(this, connection);
        connection.Features.Set(place);
        connection.ConnectionClosed.UnsafeRegister(static place => ((Place)place!).Leave(), place);
        return true;
    }

    private async Task Refuse(ConnectionContext connection, byte[] refusal)
    {
        try
        {
            if (Interlocked.Increment(ref _told) > MostToldAtOnce || refusal.Length == 0) connection.Abort(new ConnectionAbortedException("Files are scarce."));
            else await connection.Transport.Output.WriteAsync(refusal).ConfigureAwait(false);
            await connection.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _told);
        }
    }

    // False when nobody is silent.
    private bool MakeRoom(ILogger log)
    {
        if (Interlocked.Exchange(ref _hasSaid, 1) == 0)
            log.Log(
                LogLevel.Warning, new EventId(0, EventNames.ConnectionsRefused),
                $"This process may open {OpenFiles.Limit} files, and few are left: connections that say nothing are ended, and new ones refused. Raise the limit (LimitNOFILE, ulimit -n).",
                null, static (sentence, _) => sentence);
        List<Place> longest = [];
        lock (_silent)
        {
            while (longest.Count < MostEndedAtOnce && _silent.First is { } first)
            {
                longest.Add(first.Value);
                _silent.RemoveFirst();
            }
        }

        OpenFiles.CountRefused(Math.Max(longest.Count, 1));
        longest.ForEach(static place => place.End());
        Volatile.Write(ref _places, longest.Count - 1);
        return longest.Count > 0;
    }

    /// <summary>A connection's place, silent at first.</summary>
    internal sealed class Place
    {
        private readonly ConnectionLimiter _room;
        private readonly ConnectionContext _connection;
        private readonly LinkedListNode<Place> _silent;
        private volatile bool _isKept;

        /// <summary>The place of a new connection.</summary>
        public Place(ConnectionLimiter room, ConnectionContext connection)
        {
            (_room, _connection, _silent) = (room, connection, new LinkedListNode<Place>(this));
            lock (room._silent) room._silent.AddLast(_silent);
        }

        /// <summary>It has asked for something that it may have, and stays for as long as it likes.</summary>
        public void Keep()
        {
            if (_isKept) return;
            _isKept = true;
            Leave();
        }

        /// <summary>Another one needs its file.</summary>
        public void End() => _connection.Abort(new ConnectionAbortedException("It said nothing, and files are scarce."));

        /// <summary>It is silent no more, or has ended.</summary>
        public void Leave()
        {
            lock (_room._silent)
                if (_silent.List is not null) _room._silent.Remove(_silent);
        }
    }

    private sealed class Transport(ConnectionLimiter room, IConnectionListenerFactory inner, ILogger log, byte[] refusal) : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
            new Listener(room, await inner.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), log, refusal);
    }

    private sealed class Listener(ConnectionLimiter room, IConnectionListener inner, ILogger log, byte[] refusal) : IConnectionListener
    {
        private bool _isFailing;

        public EndPoint EndPoint => inner.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await inner.AcceptAsync(cancellationToken).ConfigureAwait(false) is { } connection)
                if (await TryAdmit(connection).ConfigureAwait(false)) return connection;
            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => inner.DisposeAsync();

        // An exception from AcceptAsync ends Kestrel's accept loop for good, and the port stays open but dead.
        private async ValueTask<bool> TryAdmit(ConnectionContext connection)
        {
            try
            {
                var isAdmitted = room.Admits(connection, log, refusal);
                _isFailing = false;
                return isAdmitted;
            }
#pragma warning disable CA1031 // Counting descriptors, for example, fails when none is left.
            catch (Exception fault)
#pragma warning restore CA1031
            {
                OpenFiles.CountRefused();
                await room.Refuse(connection, []).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!_isFailing)
                    log.Log(
                        LogLevel.Warning, new EventId(0, EventNames.ConnectionsRefused),
                        $"A connection to {EndPoint} could not be accepted and was closed: {fault.Message}",
                        null, static (message, _) => message);
                _isFailing = true;
                return false;
            }
        }
    }
}
