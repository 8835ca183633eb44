namespace Dynamo.DynamoDb;

/// <summary>The end of a call's time, for work that sends no request. The default value never expires.</summary>
internal readonly struct Deadline(TimeProvider? time, long startedAt, TimeSpan timeout)
{
    /// <summary>Throws if the time is up. The error means that nothing was written, so check before writing.</summary>
    public void Check()
    {
        if (time?.GetElapsedTime(startedAt) >= timeout)
        {
            throw ApiException.Throttling("Nothing was written: the request timed out while its expressions were "
                + "evaluated. Retry later, or use fewer conditions or items.");
        }
    }
}
