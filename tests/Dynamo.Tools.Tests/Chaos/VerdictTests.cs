using Dynamo.Core;

namespace Dynamo.Chaos.Tests;

/// <summary>
/// Runs each checker on constructed histories: it must accept valid ones and report planted violations.
/// </summary>
public class VerdictTests
{
    private readonly PlantedRun _run = new();

    [Fact]
    public void A_valid_history_is_clean()
    {
        var first = _run.Put();
        _run.Get(false, first.Line.Id);
        var second = _run.Put(true, first);
        var beside = _run.Put();
        _run.Get(true, second.Line.Id, beside.Line.Id);
        Assert.Empty(_run.Ends(second, beside).Findings);
    }

    [Fact]
    public void An_acknowledged_put_that_is_neither_there_nor_replaced_is_lost()
    {
        _run.Put();
        var other = _run.Put();
        Assert.Equal(1, _run.Ends(other).Lost);
    }

    [Fact]
    public void A_transitively_replaced_put_is_not_lost()
    {
        var first = _run.Put();
        var second = _run.Put(succeeded: false, first);
        var third = _run.Put(true, second);
        Assert.Empty(_run.Ends(third).Findings);
    }

    [Fact]
    public void A_put_whose_only_successor_vanished_is_lost_with_it()
    {
        var first = _run.Put();
        _run.Put(true, first);
        Assert.Equal(2, _run.Ends(PlantedRun.RecordOf()).Lost);
    }

    [Fact]
    public void A_failed_put_may_vanish_unless_a_client_has_read_it()
    {
        var put = _run.Put(succeeded: false);
        Assert.Equal(0, _run.Ends(PlantedRun.RecordOf()).Lost);
        _run.Get(false, put.Line.Id);
        Assert.Equal(1, _run.Ends(PlantedRun.RecordOf()).Lost);
    }

    [Fact]
    public void An_unacknowledged_value_that_was_read_may_be_lost_with_a_wiped_disk()
    {
        var put = _run.Put(succeeded: false);
        _run.Get(false, put.Line.Id);
        _run.Wipe();
        Assert.Equal(0, _run.Ends(PlantedRun.RecordOf()).Lost);
        _run.Get(false, put.Line.Id);
        Assert.Equal(1, _run.Ends(PlantedRun.RecordOf()).Lost);
    }

    [Fact]
    public void An_acknowledged_put_must_survive_a_wiped_disk()
    {
        _run.Put();
        _run.Wipe();
        Assert.Equal(1, _run.Ends(PlantedRun.RecordOf()).Lost);
    }

    [Fact]
    public void A_deleted_value_is_not_lost_even_if_the_delete_was_unacknowledged()
    {
        var first = _run.Put();
        var second = _run.Put();
        _run.Delete(true, first);
        _run.Delete(false, second);
        Assert.Empty(_run.Ends(PlantedRun.RecordOf()).Findings);
    }

    [Fact]
    public void A_delete_that_found_nothing_excuses_nothing()
    {
        var put = _run.Put();
        _run.Lines.Add(_run.Delete(true, put) with { Id = 99, Nothing = true });
        _run.Lines.RemoveAt(1);
        Assert.Equal(1, _run.Ends(PlantedRun.RecordOf()).Lost);
    }

    [Fact]
    public void A_value_that_is_there_although_it_was_deleted_is_resurrected()
    {
        var put = _run.Put();
        _run.Delete(true, put);
        Assert.Equal(1, _run.Ends(put).Resurrected);
    }

    [Fact]
    public void A_value_that_is_there_although_it_was_replaced_is_resurrected()
    {
        var first = _run.Put();
        var second = _run.Put(true, first);
        Assert.Equal(1, _run.Ends(first, second).Resurrected);
    }

    [Fact]
    public void A_write_that_failed_may_have_replaced_nothing()
    {
        var put = _run.Put();
        _run.Delete(false, put);
        Assert.Empty(_run.Ends(put).Findings);
    }

    [Fact]
    public void Differing_owners_and_corrupt_rows_count_as_diverged()
    {
        var put = _run.Put();
        var record = PlantedRun.RecordOf(put);
        Assert.Equal(0, _run.Ends(record, record, record).Diverged);
        Assert.Equal(1, _run.Ends(record, Record.Empty, record).Diverged);
        Assert.Equal(1, _run.Ends(record, null, record).Diverged);
    }

    [Fact]
    public void A_final_read_that_differs_from_the_stores_is_reported()
    {
        var first = _run.Put();
        var second = _run.Put();
        _run.Get(true, first.Line.Id);
        Assert.Single(_run.Ends(first, second).Findings);
    }

    [Fact]
    public void A_last_read_that_fails_is_found()
    {
        var put = _run.Put();
        _run.Lines.Add(_run.Get(true) with { Id = 99, Succeeded = false, Error = "503" });
        _run.Lines.RemoveAt(1);
        Assert.Single(_run.Ends(put).Findings);
    }

    [Fact]
    public void A_value_read_before_any_put_wrote_it_is_a_phantom()
    {
        var early = _run.Get(false, 2);
        var put = _run.Put();
        Assert.Equal(early.Shown![0], put.Line.Id);
        Assert.Single(_run.Ends(put).Findings);
        _run.Lines.RemoveAt(0);
        Assert.Empty(_run.Ends(put).Findings);
        _run.Get(false, put.Line.Id, 77);
        Assert.Contains(_run.Ends(put).Findings, static f => f.Contains("returned 77, which had not been written", StringComparison.Ordinal));
    }

    [Fact]
    public void Hints_that_are_left_are_found()
    {
        _run.HintsLeft = 3;
        Assert.Single(_run.Ends(PlantedRun.RecordOf()).Findings);
    }
}
