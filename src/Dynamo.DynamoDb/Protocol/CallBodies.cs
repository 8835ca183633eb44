using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>Receives and sends the bodies of one call, and counts them in the node's memory budgets.</summary>
internal sealed class CallBodies(HttpContext http, TableAdmission admission, TimeProvider time, int maxRequestBytes)
    : IBodyBudget
{
    // The server copies what it is given before it sends it.
    private const int SliceBytes = 256 << 10;

    private static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(15);

    private byte[] _rented = [];
    private int _requestBytes, _responseBytes;
    private bool _isThrottled;

    /// <summary>The request's body, which is valid until <see cref="Release"/>.</summary>
    public ReadOnlyMemory<byte> Request { get; private set; }

    /// <summary>Reads the request's body. It counts as it arrives, so that a header alone reserves nothing.</summary>
    public async Task Receive()
    {
        try
        {
            _rented = ArrayPool<byte>.Shared.Rent(BodyReader.InitialSize(http.Request));
            Request = await BodyReader.Read(http.Request, maxRequestBytes, _rented, this, default).ConfigureAwait(false)
                ?? throw TooLarge();
        }
        catch (Exception ex) when (ex is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            throw ApiException.Serialization(BodyReader.TruncatedBodyMessage);
        }
    }

    /// <summary>Replaces a compressed body with its content, which counts in addition. Returns the body.</summary>
    public ReadOnlyMemory<byte> Decode() => GzipBody.IsUsedBy(http.Request) ? Request = Decompress(Request) : Request;

    /// <summary>Sends the response. One to another region is not counted, as its link may be slow for long.</summary>
    public async Task Send(ReadOnlyMemory<byte> body, bool isToRegion)
    {
        if (body.Length > ByteBudget.Negligible && !isToRegion)
            admission.ItemBytes.OnSending(_responseBytes = body.Length);
        do
        {
            var slice = body[..Math.Min(body.Length, SliceBytes)];
            var writing = http.Response.BodyWriter.WriteAsync(slice);
            using var watchdog = writing.IsCompleted || _responseBytes == 0
                ? null
                : time.CreateTimer(OnStalled, null, MaxStall, MaxStall);
            await writing.ConfigureAwait(false);
            body = body[slice.Length..];
        }
        while (!body.IsEmpty);
    }

    public void Release()
    {
        // A use after the call then finds zeros, and never another client's request.
        ArrayPool<byte>.Shared.Return(_rented, clearArray: true);
        admission.BodyBytes.Release(_requestBytes);
        (_rented, Request, _requestBytes) = ([], default, 0);
        if (_responseBytes == 0) return;
        admission.ItemBytes.OnSent(_responseBytes);
        lock (http) _responseBytes = 0;
    }

    // A timer can fire after its disposal, when the connection already serves another request.
    private void OnStalled(object? state)
    {
        lock (http)
        {
            if (_responseBytes > 0 && admission.ItemBytes.IsCongested) http.Abort();
        }
    }

    private byte[] Decompress(ReadOnlyMemory<byte> body) =>
        GzipBody.Decompress(body.Span, maxRequestBytes, size => TryGrowTo(Math.Max(_requestBytes, body.Length + size)))
            ?? throw TooLarge();

    private ApiException TooLarge() => _isThrottled
        ? ByteBudget.Rejection()
        : new ApiException("ValidationException", $"Request size exceeded {maxRequestBytes} bytes", 413);

    public bool TryGrowTo(int size)
    {
        if (size <= ByteBudget.Negligible) return true;
        _isThrottled = !admission.BodyBytes.TryGrow(_requestBytes, size);

        // The part that has arrived is discarded, so that the other bodies can be completed.
        if (_isThrottled) admission.BodyBytes.Release(_requestBytes);
        _requestBytes = _isThrottled ? 0 : size;
        return !_isThrottled;
    }
}
