namespace Dynamo.Chaos.Tests;

/// <summary>
/// Tests the checker that values a client read and then replaced or deleted never reappear, regardless of which dots
/// the contexts cover.
/// </summary>
public class RemovalTests
{
    private readonly PlantedRun _run = new();

    [Fact]
    public void A_deleted_value_that_comes_back_as_another_version_has_returned()
    {
        var put = _run.Put();
        var late = _run.Again(put);
        _run.Get(false, put.Line.Id);
        _run.Delete(true, put);
        _run.Get(true, put.Line.Id);
        var verdict = _run.Ends(late);
        Assert.Equal((1, 0), (verdict.Returned, verdict.Resurrected));
        Assert.Single(verdict.Findings);
    }

    [Fact]
    public void A_replaced_value_that_comes_back_as_a_sibling_has_returned()
    {
        var put = _run.Put();
        var late = _run.Again(put);
        var next = _run.Put(true, put);
        _run.Get(true, put.Line.Id, next.Line.Id);
        Assert.Equal(1, _run.Ends(late, next).Returned);
    }

    [Fact]
    public void A_reappearing_value_is_reported_once_however_many_nodes_return_it()
    {
        var put = _run.Put();
        _run.Delete(true, put);
        _run.Get(true);
        _run.Get(true, put.Line.Id);
        _run.Get(true, put.Line.Id);
        Assert.Equal(1, _run.Ends(PlantedRun.RecordOf()).Returned);
    }

    [Fact]
    public void A_value_that_reappears_only_before_healing_is_not_reported()
    {
        var put = _run.Put();
        _run.Delete(true, put);
        _run.Get(false, put.Line.Id);
        _run.Get(true);
        Assert.Empty(_run.Ends(PlantedRun.RecordOf()).Findings);
    }

    [Fact]
    public void A_sibling_of_a_deleted_value_may_remain()
    {
        var taken = _run.Put();
        var beside = _run.Put();
        _run.Delete(true, taken);
        _run.Get(true, beside.Line.Id);
        Assert.Empty(_run.Ends(beside).Findings);
    }

    [Fact]
    public void A_failed_delete_may_have_had_no_effect()
    {
        var put = _run.Put();
        _run.Delete(false, put);
        _run.Get(true, put.Line.Id);
        Assert.Empty(_run.Ends(put).Findings);
    }

    [Fact]
    public void A_put_returned_twice_in_one_response_counts_as_duplicated()
    {
        var put = _run.Put();
        _run.Get(false, put.Line.Id, put.Line.Id);
        _run.Get(false, put.Line.Id, put.Line.Id);
        Assert.Equal(1, _run.Ends(put).Doubled);
    }

    [Fact]
    public void An_observed_and_removed_element_must_not_reappear()
    {
        var added = _run.Put();
        _run.Get(false, added.Line.Id);
        _run.Delete(true, added);
        _run.Get(true);
        Assert.Empty(_run.EndsAsSet().Findings);
        _run.Change(l => l with { Shown = [added.Line.Id] });
        Assert.Equal(1, _run.EndsAsSet().Returned);
    }

    [Fact]
    public void An_element_that_was_added_and_not_removed_is_there_at_every_node()
    {
        var added = _run.Put();
        var other = _run.Put();
        _run.Get(true, added.Line.Id, other.Line.Id);
        Assert.Empty(_run.EndsAsSet().Findings);
        _run.Get(true, other.Line.Id);
        Assert.Single(_run.EndsAsSet().Findings);
        _run.Lines.RemoveAt(2);
        Assert.Equal(1, _run.EndsAsSet().Lost);
    }
}
