using Akka.Actor;
using Akka.Event;
using Akka.Remote.Transport;

namespace Dynamo.Actors.Tests;

/// <summary>The filter for Akka errors that only report a failed connection.</summary>
public sealed class LineLoggerTests
{
    [Fact]
    public void A_failed_connection_attempt_is_recognized_regardless_of_the_log_source()
    {
        var fault = new InvalidAssociationException("Connection refused");
        Assert.True(IsConnectionError(fault, typeof(OneForOneStrategy)));
        Assert.True(IsConnectionError(new AggregateException(fault), typeof(OneForOneStrategy)));
        Assert.True(IsConnectionError(null, typeof(Transport)));
        Assert.False(IsConnectionError(new InvalidOperationException("x"), typeof(OneForOneStrategy)));
        Assert.False(IsConnectionError(null, typeof(OneForOneStrategy)));

        static bool IsConnectionError(Exception? cause, Type source) => LineLogger.IsOfConnections(new Error(cause, "akka://dynamo/system", source, "x"));
    }
}
