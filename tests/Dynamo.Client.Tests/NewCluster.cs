using Dynamo.Core;

namespace Dynamo.Client.Tests;

/// <summary>Waits for the features that a new cluster enables once every node has reported its protocol level.</summary>
internal static class NewCluster
{
    /// <summary>Repeats a request while it is rejected as <see cref="NotReady"/>.</summary>
    public static Task WhenServed(Func<Task> request) => Eventually("every node has reported its protocol level", async () =>
    {
        try
        {
            await request();
            return true;
        }
        catch (DynamoException fault) when (fault.Outcome is NotReady)
        {
            return false;
        }
    }, TimeSpan.FromSeconds(60));
}
