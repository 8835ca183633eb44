using Dynamo.Bench.Figures;
using Dynamo.Bench.Scenarios;

namespace Dynamo.Bench.Tests;

/// <summary>Tests the selection of workloads for the compare scenario.</summary>
public sealed class CompareWorkloadTests
{
    [Theory]
    [InlineData(null, "mixed")]
    [InlineData("put-1kb, get-1mib,put-1kb", "get-1mib", "put-1kb")]
    public void Workloads_are_selected_once_each_with_reads_first(string? list, params string[] expected)
    {
        Assert.Equal(expected, CompareWorkload.Choose(list, out var error).Select(static w => w.Name));
        Assert.Null(error);
    }

    [Theory]
    [InlineData("mixed,put-2kb")]
    [InlineData(",")]
    public void An_invalid_list_is_rejected_with_the_valid_names(string list)
    {
        CompareWorkload.Choose(list, out var error);
        Assert.StartsWith($"--workloads is '{list}'; it must be all, or one or more of get-100b,", error);
    }

    [Fact]
    public void A_number_of_keys_applies_only_to_plain_small_values()
    {
        var workloads = CompareWorkload.Choose("paced,put-1mib", out _);

        Assert.Equal("--bucket bench --keys 500 --mix a --rate 500", workloads[0].WithKeys(500).Options);
        Assert.Equal(workloads[0], workloads[0].WithKeys(null));
        Assert.Equal(workloads[1], workloads[1].WithKeys(500));
    }

    [Fact]
    public void Throughput_has_a_goal_in_every_workload_without_a_fixed_rate()
    {
        var workloads = CompareWorkload.Choose("all", out _);

        var goals = CompareScenario.Comparisons(workloads, otherBuilds: 1).Where(static c => c.Goal is not null);

        Assert.Equal(
            workloads.Where(static w => !w.IsPaced).Select(static w => ($"{w.Name}, this build", Sample.OpsPerSecond)),
            goals.Select(static c => (c.Of, c.Figure)));
    }
}
