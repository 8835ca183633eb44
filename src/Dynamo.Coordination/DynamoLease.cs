using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Dynamo.Client;

namespace Dynamo.Coordination;

/// <summary>An Akka.Coordination lease that is held as a <see cref="DistributedLock"/>.</summary>
/// <remarks>
/// Add <see cref="DefaultConfig"/> to the actor system's configuration, and name <see cref="ConfigPath"/> wherever Akka
/// asks for a lease. The lock's duration is <c>heartbeat-timeout</c>. A holder that cannot renew the lease is notified
/// after three quarters of that time, and must stop within the last quarter. A lease that is still held when its actor
/// system terminates is no longer renewed, and others can acquire it after <c>heartbeat-timeout</c>.
/// </remarks>
public sealed class DynamoLease : Lease
{
    /// <summary>The configuration path of the lease, for settings such as <c>use-lease</c>.</summary>
    public const string ConfigPath = "dynamo.lease";

    private const string Defaults = """
        dynamo.lease {
          lease-class = "Dynamo.Coordination.DynamoLease, Dynamo.Coordination"
          contacts = []
          bucket-type = locks
          bucket = akka-leases
          heartbeat-timeout = 20s
          heartbeat-interval = 2s
          lease-operation-timeout = 5s
        }
        """;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private readonly ActorSystem _system;
    private readonly Func<DistributedLock> _createLock;
    private readonly Lock _gate = new();

    // Akka may release a lease while its acquisition is in flight, so operations run in the order of their calls.
    private Task _lastOperation = Task.CompletedTask;

    // Kept across attempts, because it tracks how long another owner has not renewed the lease.
    private DistributedLock? _lock;
    private volatile LockHandle? _handle;
    private CancellationTokenRegistration _lostCallback;

    /// <summary>Creates a lease. Akka's <see cref="LeaseProvider"/> calls this constructor.</summary>
    /// <param name="settings">The lease's name, owner and configuration.</param>
    /// <param name="system">The actor system.</param>
    /// <exception cref="ArgumentException">The bucket type or the bucket is not a valid name.</exception>
    public DynamoLease(LeaseSettings settings, ExtendedActorSystem system)
        : base(settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(system);
        var config = settings.LeaseConfig.WithFallback(DefaultConfig().GetConfig(ConfigPath));
        var bucket = BucketName.Of(config.GetString("bucket-type"), config.GetString("bucket"));
        var contacts = ContactsOf(config);
        var options = new LockOptions
        {
            Duration = settings.TimeoutSettings.HeartbeatTimeout,
            RenewalInterval = settings.TimeoutSettings.HeartbeatInterval,
            Owner = settings.OwnerName,
            UndoWait = TimeSpan.Zero,
        };
        _system = system;
        // The split-brain resolver acquires its lease only once, when there is no time to start a client.
        LeaseClients.Of(system).Connect(contacts);
        // The split-brain resolver creates its lease while the system starts, before UseClient can be called.
        _createLock = () => LeaseClients.Of(system).For(contacts).CreateLock(bucket, settings.LeaseName, options);
    }

    /// <summary>Returns the fallback configuration that defines the lease at <see cref="ConfigPath"/>.</summary>
    public static Config DefaultConfig() => ConfigurationFactory.ParseString(Defaults);

    /// <summary>Makes the leases that are configured without <c>contacts</c> use an existing client.</summary>
    /// <remarks>Call it before the first lease is acquired. The client must outlive the actor system.</remarks>
    public static void UseClient(ActorSystem system, IDynamoClient client)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(client);
        LeaseClients.Of(system).Supply(client);
    }

    /// <inheritdoc/>
    public override Task<bool> Acquire() => Enqueue("acquired", TryAcquire);

    /// <inheritdoc/>
    public override Task<bool> Acquire(Action<Exception?>? leaseLostCallback)
    {
        lock (_gate)
        {
            var acquisition = Acquire();
            // Akka requires that the callback is not invoked before the returned task has completed.
            if (leaseLostCallback is not null) _lastOperation = RegisterAfter(acquisition, leaseLostCallback);
            return acquisition;
        }
    }

    /// <inheritdoc/>
    public override Task<bool> Release() => Enqueue("released", ReleaseIfHeld);

    /// <inheritdoc/>
    public override bool CheckLease() => _handle is { IsHeld: true };

    /// <summary>Starts the client, and throws if there is none or a setting is invalid.</summary>
    internal void Verify() => _createLock();

    // HOCON reads a string as an empty list. An environment variable can supply only a string.
    private static string[] ContactsOf(Config config) => config.GetValue("contacts") is { } value && value.IsString()
        ? value.GetString()?.Split([',', ';', ' '], StringSplitOptions.RemoveEmptyEntries) ?? []
        : [.. config.GetStringList("contacts", [])];

    // The split-brain resolver downs its own side on any failure, so transient ones are retried until the timeout.
    private async Task<bool> TryAcquire(CancellationToken timeout)
    {
        if (CheckLease()) return true;
        _lock ??= _createLock();
        DynamoException? lastFault = null;
        while (!timeout.IsCancellationRequested)
        {
            // A request to an unresponsive node must leave time for another attempt.
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(timeout);
            attempt.CancelAfter(Settings.TimeoutSettings.OperationTimeout / 2);
            try
            {
                _handle = await _lock.TryAcquireAsync(attempt.Token).ConfigureAwait(false);
                if (_handle is { } handle) _ = AbandonOnTermination(handle);
                return _handle is not null;
            }
            catch (DynamoException fault) when (DistributedLock.IsRetryable(fault))
            {
                lastFault = fault;
                await Task.Delay(RetryDelay, timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException) when (attempt.IsCancellationRequested)
            {
                // The lock recognizes a write of this attempt that took effect.
            }
        }

        throw new OperationCanceledException(null, lastFault, timeout);
    }

    // A supplied client outlives the system, and would renew the lease forever. Releasing it instead would let the
    // other side of a partition acquire the split-brain resolver's lease before that side has downed itself.
    private async Task AbandonOnTermination(LockHandle handle)
    {
        await _system.WhenTerminated.WaitAsync(handle.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        handle.Abandon();
    }

    private async Task<bool> ReleaseIfHeld(CancellationToken timeout)
    {
        _lostCallback.Unregister();
        if (_handle is not { } handle) return true;
        _handle = null;
        await handle.ReleaseAsync().WaitAsync(timeout).ConfigureAwait(false);
        return true;
    }

    // Only the latest callback is kept: an earlier one belongs to a shard or singleton manager that has been replaced.
    private async Task RegisterAfter(Task<bool> acquisition, Action<Exception?> callback)
    {
        await ((Task)acquisition).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!acquisition.IsCompletedSuccessfully || _handle is not { } handle) return;
        _lostCallback.Unregister();
        _lostCallback = handle.Lost.Register(() => callback(new LeaseException(
            $"The lease {Settings.LeaseName} could not be renewed in time, or its key was changed.")));
    }

    private Task<bool> Enqueue(string verb, Func<CancellationToken, Task<bool>> operation)
    {
        lock (_gate)
        {
            var result = Run(_lastOperation, verb, operation);
            _lastOperation = result;
            return result;
        }
    }

    private async Task<bool> Run(Task previous, string verb, Func<CancellationToken, Task<bool>> operation)
    {
        var limit = Settings.TimeoutSettings.OperationTimeout;
        using var timeout = new CancellationTokenSource(limit);
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        try
        {
            return await operation(timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException fault)
        {
            var cause = fault.InnerException is { } last ? $" {last.Message}" : "";
            throw new LeaseTimeoutException(
                $"The lease {Settings.LeaseName} was not {verb} within {limit}.{cause}", fault);
        }
        catch (Exception fault) when (fault is DynamoException or FormatException)
        {
            throw new LeaseException($"The lease {Settings.LeaseName} could not be {verb}. {fault.Message}", fault);
        }
    }
}
