using System.Security.Cryptography;
using System.Text;
using Dynamo.Core;

namespace Dynamo.Client;

/// <summary>The client's <see cref="IDynamoAdmin"/>, which signs and retries requests.</summary>
/// <param name="send">Sends a request to a node.</param>
/// <param name="options">The client's options.</param>
internal sealed class DynamoAdmin(
    Func<BucketAdminRequest, CancellationToken, Task<Outcome>> send, DynamoClientOptions options) : IDynamoAdmin
{
    /// <summary>The least time for a call. A cluster that starts with the application must first form.</summary>
    public static readonly TimeSpan MinTimeout = TimeSpan.FromSeconds(30);

    private readonly TimeSpan _timeout = options.Timeout > MinTimeout ? options.Timeout : MinTimeout;

    // A token that was read from a file often ends with a line break.
    private readonly byte[]? _tokenHash = string.IsNullOrWhiteSpace(options.AdminToken)
        ? null
        : SHA256.HashData(Encoding.UTF8.GetBytes(options.AdminToken.Trim()));

    public async Task EnsureBucketTypeAsync(
        string type, BucketProperties? properties = null, CancellationToken cancellationToken = default)
    {
        if (TypedBucket.ValidateType(type) is { } error) throw new ArgumentException(error.Message, nameof(type));
        var request = new BucketAdminRequest(
            AdminAction.EnsureType, TypedBucket.OfType(type), properties ?? BucketProperties.Standard);
        await Retry(request.Bucket, () => Send(request, cancellationToken), cancellationToken).ConfigureAwait(false);
    }

    public async Task<BucketProperties> GetBucketPropertiesAsync(
        string bucket, CancellationToken cancellationToken = default)
    {
        var get = GetRequestFor(bucket);
        return await Retry(bucket, () => Send(get, cancellationToken), cancellationToken).ConfigureAwait(false);
    }

    public async Task SetBucketPropertiesAsync(
        string bucket, Func<BucketProperties, BucketProperties> change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        var get = GetRequestFor(bucket);
        await Retry(bucket, CompareAndSet, cancellationToken).ConfigureAwait(false);

        async Task<Outcome> CompareAndSet()
        {
            var read = await Send(get, cancellationToken).ConfigureAwait(false);
            if (read is not CurrentProperties { Properties: var current }) return read;
            var changed = change(current) ?? throw new ArgumentException("The function returned null.", nameof(change));
            var set = new BucketAdminRequest(AdminAction.Set, bucket, changed) { Expected = current };
            var outcome = await Send(set, cancellationToken).ConfigureAwait(false);
            return outcome is ConditionFailed
                ? new NotReady("Other callers keep changing the bucket's properties. Try again.")
                : outcome;
        }
    }

    private static BucketAdminRequest GetRequestFor(string bucket) =>
        new(AdminAction.Get, Key.Of(bucket, "*").Bucket, BucketProperties.Standard);

    private Task<Outcome> Send(BucketAdminRequest request, CancellationToken cancellationToken)
    {
        // A node that cannot decode the properties would drop the other requests in the same batch.
        if (request.Validate() is { } error) throw new ArgumentException(error.Message);
        var isSigned = _tokenHash is not null && request.Action != AdminAction.Get;
        return send(isSigned ? request with { Signature = request.SignatureFor(_tokenHash) } : request, cancellationToken);
    }

    private async Task<BucketProperties> Retry(
        string bucket, Func<Task<Outcome>> attempt, CancellationToken cancellationToken)
    {
        var call = new Call(_timeout, options.Time);
        while (true)
        {
            var outcome = await attempt().ConfigureAwait(false);
            if (outcome is CurrentProperties current) return current.Properties;
            var failure = new DynamoException(RequestRouter.KeyOf(bucket), outcome);
            if (!failure.IsTransient || ReferenceEquals(outcome, RequestRouter.Stopped)
                || !await call.BackOff(cancellationToken).ConfigureAwait(false))
                throw failure;
        }
    }
}
