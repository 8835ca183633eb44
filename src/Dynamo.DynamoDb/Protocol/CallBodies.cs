using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;

namespace Dynamo.DynamoDb;

/// <summary>Receives and sends the bodies of one call, and counts them in the node's memory budgets.</summary>
internal sealed class CallBodies(HttpContext http, TableAdmission admission, int maxRequestBytes) : IDisposable
{
    // The server copies what it is given before it sends it.
    private const int SliceBytes = 256 << 10;

    private int _requestBytes, _responseBytes;
    private bool _isThrottled;

    /// <summary>Returns the request's body. It counts as it arrives, so that a header alone reserves nothing.</summary>
    public async Task<byte[]> Receive()
    {
        try
        {
            return await BodyReader.Read(http.Request, maxRequestBytes, TryGrowTo, default).ConfigureAwait(false)
                ?? throw (_isThrottled
                    ? ByteBudget.Rejection()
                    : new ApiException("ValidationException", $"Request size exceeded {maxRequestBytes} bytes", 413));
        }
        catch (Exception ex) when (ex is IOException or ConnectionAbortedException or OperationCanceledException)
        {
            throw ApiException.Serialization(BodyReader.TruncatedBodyMessage);
        }
    }

    public async ValueTask Send(ReadOnlyMemory<byte> body)
    {
        if (body.Length > ByteBudget.Negligible) admission.ItemBytes.Charge(_responseBytes = body.Length);
        for (; body.Length > SliceBytes; body = body[SliceBytes..])
            await http.Response.BodyWriter.WriteAsync(body[..SliceBytes]).ConfigureAwait(false);
        await http.Response.BodyWriter.WriteAsync(body).ConfigureAwait(false);
    }

    public void Dispose()
    {
        admission.BodyBytes.Release(_requestBytes);
        admission.ItemBytes.Release(_responseBytes);
    }

    private bool TryGrowTo(int size)
    {
        if (size <= ByteBudget.Negligible) return true;
        _isThrottled = !admission.BodyBytes.TryGrow(_requestBytes, size);

        // The part that has arrived is discarded, so that the other bodies can be completed.
        if (_isThrottled) admission.BodyBytes.Release(_requestBytes);
        _requestBytes = _isThrottled ? 0 : size;
        return !_isThrottled;
    }
}
