namespace Dynamo.DynamoDb;

/// <summary>Cancels a transfer of any size once no data has moved for <see cref="Limit"/>.</summary>
internal sealed class S3IdleTimeout : IDisposable
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _source;
    private readonly CancellationTokenRegistration _link;

    public S3IdleTimeout(TimeProvider time, CancellationToken cancel)
    {
        _source = new CancellationTokenSource(Limit, time);
        _link = cancel.Register(_source.Cancel);
    }

    public CancellationToken Token => _source.Token;

    /// <summary>Records that data has moved.</summary>
    public void Reset() => _source.CancelAfter(Limit);

    public void Dispose()
    {
        _link.Dispose();
        _source.Dispose();
    }
}
