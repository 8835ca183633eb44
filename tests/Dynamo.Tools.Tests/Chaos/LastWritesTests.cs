namespace Dynamo.Chaos.Tests;

/// <summary>Tests the checker that an earlier write never survives a later one under last-write-wins.</summary>
public class LastWritesTests
{
    private readonly PlantedRun _run = new();

    [Fact]
    public void The_last_of_several_writes_survives()
    {
        _run.Put();
        var last = _run.Put();
        _run.Get(true, last.Line.Id);
        Assert.Empty(_run.EndsAsLatest().Findings);
    }

    [Fact]
    public void An_earlier_write_that_survives_a_later_one_is_reported()
    {
        var first = _run.Put();
        _run.Put();
        _run.Get(true, first.Line.Id);
        Assert.Equal(1, _run.EndsAsLatest().Outlived);
    }

    [Fact]
    public void Either_of_two_concurrent_writes_may_survive()
    {
        var first = _run.Put();
        _run.Put();
        _run.Change(l => l with { Began = first.Line.Ended });
        _run.Get(true, first.Line.Id);
        Assert.Empty(_run.EndsAsLatest().Findings);
    }

    [Fact]
    public void A_later_write_that_failed_may_have_had_no_effect()
    {
        var first = _run.Put();
        _run.Put(succeeded: false);
        _run.Get(true, first.Line.Id);
        Assert.Empty(_run.EndsAsLatest().Findings);
    }

    [Fact]
    public void A_failed_write_may_take_effect_late_unless_it_was_already_read()
    {
        var first = _run.Put(succeeded: false);
        var second = _run.Put();
        _run.Get(true, first.Line.Id);
        Assert.Empty(_run.EndsAsLatest().Findings);
        _run.Get(false, first.Line.Id);
        _run.Lines.Insert(1, _run.Lines[^1] with { Began = first.Line.Ended, Ended = second.Line.Began - 1 });
        Assert.Equal(1, _run.EndsAsLatest().Outlived);
    }

    [Fact]
    public void A_key_may_be_missing_only_if_it_was_deleted()
    {
        var put = _run.Put();
        _run.Get(true);
        Assert.Equal(1, _run.EndsAsLatest().Outlived);
        _run.Delete(true, put);
        Assert.Empty(_run.EndsAsLatest().Findings);
    }

    [Fact]
    public void Siblings_are_reported()
    {
        var first = _run.Put();
        var second = _run.Put();
        _run.Change(l => l with { Began = first.Line.Began });
        _run.Get(true, first.Line.Id, second.Line.Id);
        Assert.Single(_run.EndsAsLatest().Findings);
    }
}
