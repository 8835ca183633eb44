using Dynamo.Core;

namespace Dynamo.Simulation;

/// <summary>The recording of the gets, puts and deletes that a workload's clients send.</summary>
internal static class ClientOperations
{
    /// <summary>Adds an operation that begins now to the run's history.</summary>
    public static Operation Begin(
        this Simulator simulator, string client, OperationKind kind, Key key, ReadOnlyMemory<byte> context = default,
        bool returnsBody = false, bool atTheEnd = false, int needed = 0, int owners = 0, int replicas = 0,
        TimeSpan? ttl = null)
    {
        var history = simulator.Recorder.History;
        var operation = new Operation
        {
            Id = history.Operations.Count + 1,
            Client = client,
            Kind = kind,
            Key = key,
            Began = simulator.Now,
            SlowestClock = simulator.Clocks.Slowest,
            Given = simulator.Recorder.Decode(key, context),
            GivenToken = context,
            Ttl = ttl,
            LastWriteWins = history.Of(key).LastWriteWins,
            ReturnsBody = returnsBody,
            AtTheEnd = atTheEnd,
            Needed = needed,
            Owners = owners,
            Replicas = replicas,
        };
        history.Add(operation);
        return operation;
    }
}
