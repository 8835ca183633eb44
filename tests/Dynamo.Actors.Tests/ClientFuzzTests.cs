using Dynamo.Actors.Fuzz;
using Dynamo.Testing;

namespace Dynamo.Actors.Tests;

/// <summary>Malformed client batches are rejected with an error message. Dynamo.Actors.Fuzz runs more inputs.</summary>
public sealed class ClientFuzzTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void No_batch_causes_an_unhandled_exception(bool requests)
    {
        var run = new FuzzRun(requests ? new ClientRequestsTarget() : new ClientRepliesTarget(), 7);
        run.Run(20_000);
        Assert.Equal("", run.Failure);
        Assert.Equal(20_000, run.Seen.Values.Sum());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_corrupt_command_or_reply_is_rejected_without_an_exception(bool commands)
    {
        var run = new FuzzRun(commands ? new RemoteCommandTarget() : new RemoteReplyTarget(), 7);
        run.Run(20_000);
        Assert.Equal("", run.Failure);
        Assert.Equal(20_000, run.Seen.Values.Sum());
    }
}
