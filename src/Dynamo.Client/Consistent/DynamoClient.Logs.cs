using Dynamo.Core;

namespace Dynamo.Client;

/// <content>Reads of change logs, which the journal's queries use. <see cref="RawBytes"/> captures a write.</content>
public sealed partial class DynamoClient
{
    /// <summary>Makes one attempt at a request on a change log.</summary>
    /// <exception cref="DynamoException">The request has failed.</exception>
    internal async Task<T> ReadLog<T>(LogRequest request) where T : Outcome
    {
        var key = RequestRouter.KeyOf(request.Bucket);
        var outcome = await Send("log", key, new AsyncRequest(request), CancellationToken.None).ConfigureAwait(false);
        return outcome as T ?? throw new DynamoException(key, outcome);
    }
}
