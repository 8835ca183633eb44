using Dynamo.Chaos.Checkers;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Tests;

/// <summary>Tests which request failures are excused by the failure detection time or were unavoidable.</summary>
public class AvailabilityTests
{
    private const long Second = 1_000_000;

    // Injection starts at 10 s and completes at 11 s; healing starts at 30 s and completes at 32 s. node2 cannot serve
    // requests.
    private static readonly FaultWindow Window = new("kill", "kill -9 of node2", 10 * Second, 11 * Second, 30 * Second, 32 * Second, [1]);
    private static readonly TimeSpan Detection = TimeSpan.FromSeconds(3);

    [Theory]
    [InlineData(12.0, 12.5, true)] // within the time
    [InlineData(13.9, 14.5, true)] // within the detection time after injection completed
    [InlineData(14.1, 14.2, false)] // too late
    [InlineData(20.0, 29.9, false)]
    [InlineData(20.0, 30.1, true)] // still in flight when it healed
    [InlineData(31.0, 31.5, true)]
    [InlineData(8.0, 12.0, true)] // in flight when it happened
    public void Failures_within_the_detection_time_are_excused(double began, double ended, bool excused)
    {
        var (faults, calm) = Judge(Failure(0, began, ended));
        Assert.Equal(excused ? 0 : 1, Assert.Single(faults).Unexcused.Count);
        Assert.Equal(1, faults[0].Failed);
        Assert.Empty(calm);
    }

    [Theory]
    [InlineData(8.0, 9.9)]
    [InlineData(32.1, 33.0)]
    public void A_failure_outside_every_fault_window_is_reported_separately(double began, double ended)
    {
        var (faults, calm) = Judge(Failure(0, began, ended));
        Assert.Equal(0, faults[0].Operations);
        Assert.Single(calm);
    }

    [Fact]
    public void Requests_to_an_unavailable_node_are_ignored_but_client_library_requests_count()
    {
        var (faults, _) = Judge(Failure(1, 20, 21), Failure(null, 20, 21));
        Assert.Equal((1, 1, 1), (faults[0].Silenced, faults[0].Operations, faults[0].Unexcused.Count));
    }

    [Fact]
    public void Client_library_requests_are_ignored_when_all_nodes_are_down()
    {
        var (faults, _) = Availability.Judge([Failure(null, 20, 21)], [Window with { AllNodesUnavailable = true }], Detection);
        Assert.Equal((1, 0), (faults[0].Silenced, faults[0].Operations));
    }

    [Fact]
    public void Unavailability_lasts_until_the_start_of_the_last_failure_before_healing()
    {
        var (faults, _) = Judge(Failure(0, 11, 12), Failure(0, 12.5, 13), Failure(0, 31, 31.5), Failure(0, 14, 15) with { Succeeded = true });
        Assert.Equal(TimeSpan.FromSeconds(2.5), faults[0].Unavailable);
        Assert.Equal(4, faults[0].Operations);
        Assert.Equal(3, faults[0].Failed);
    }

    private static (IReadOnlyList<FaultFigures> Faults, IReadOnlyList<HistoryLine> Calm) Judge(params HistoryLine[] lines) =>
        Availability.Judge(lines, [Window], Detection);

    private static HistoryLine Failure(int? node, double began, double ended) => new()
    {
        Id = (long)(began * 100), Client = "c", Node = node, Kind = LoadKind.Get, Key = "k1",
        Began = (long)(began * Second), Ended = (long)(ended * Second), Succeeded = false, Error = "503",
    };
}
