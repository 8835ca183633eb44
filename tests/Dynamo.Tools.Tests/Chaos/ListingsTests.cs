using Dynamo.Chaos.Checkers;
using Dynamo.Testing.Load;

namespace Dynamo.Chaos.Tests;

/// <summary>Tests which keys a listing must contain if it claims to be complete.</summary>
public class ListingsTests
{
    private readonly PlantedRun _run = new();

    [Fact]
    public void A_key_that_was_acknowledged_before_must_be_there()
    {
        _run.Put();
        Assert.Empty(Lacking(List(PlantedRun.KeyName)));
        Assert.Single(Lacking(List()));
    }

    [Fact]
    public void A_rejected_listing_is_not_checked()
    {
        _run.Put();
        Assert.Empty(Lacking(List() with { Names = null, Error = "503" }));
    }

    [Fact]
    public void A_key_that_was_written_meanwhile_or_never_acknowledged_need_not_be_there()
    {
        var early = List();
        _run.Put();
        Assert.Empty(Lacking(early));
        _run.Lines.Clear();
        _run.Put(succeeded: false);
        Assert.Empty(Lacking(List()));
    }

    [Fact]
    public void A_key_that_was_deleted_meanwhile_need_not_be_there_and_one_deleted_later_must()
    {
        var put = _run.Put();
        var list = List();
        _run.Delete(false, put);
        Assert.Single(Lacking(list));
        Assert.Empty(Lacking(list with { Ended = _run.Tick() }));
    }

    [Fact]
    public void Deleting_the_replacing_value_removes_the_key()
    {
        var first = _run.Put();
        var second = _run.Put(true, first);
        _run.Delete(true, second);
        Assert.Empty(Lacking(List()));
    }

    [Fact]
    public void Deleting_one_sibling_leaves_the_key_listed()
    {
        var first = _run.Put();
        _run.Put();
        _run.Delete(true, first);
        Assert.Single(Lacking(List()));
    }

    [Theory]
    [InlineData(0, 1, true)] // written there, listed here
    [InlineData(null, 1, true)] // written through a node that the library chose
    [InlineData(1, 2, false)] // both on this side
    public void During_a_partition_a_listing_may_omit_keys_written_on_the_other_side(int? writer, int reader, bool excused)
    {
        var put = _run.Put();
        _run.Change(l => l with { Node = writer });
        var list = List() with { Node = reader };
        var window = new FaultWindow("partition", "", put.Line.Began, put.Line.Began, list.Ended, list.Ended, []) { Apart = [0] };
        _run.Windows.Add(window);
        Assert.Equal(excused ? 0 : 1, Lacking(list).Count);
        _run.Windows[0] = window with { Healing = put.Line.Ended, Healed = put.Line.Ended };
        Assert.Single(Lacking(list with { Began = put.Line.Ended + 1 }));
        _run.Windows[0] = window with { Began = put.Line.Ended + 1 };
        Assert.Single(Lacking(list));
    }

    [Fact]
    public void A_final_listing_must_succeed_and_contain_only_existing_keys()
    {
        var put = _run.Put();
        _run.Get(true, put.Line.Id);
        var list = List(PlantedRun.KeyName) with { AtTheEnd = true };
        Assert.Empty(Listings.WrongAtTheEnd([list], _run.Lines));
        Assert.Single(Listings.WrongAtTheEnd([list with { Names = null }], _run.Lines));
        _run.Change(static l => l with { Shown = null });
        Assert.Single(Listings.WrongAtTheEnd([list], _run.Lines));
        Assert.Empty(Listings.WrongAtTheEnd([list with { AtTheEnd = false }], _run.Lines));
    }

    private ListLine List(params string[] names) =>
        new() { Node = 1, Began = _run.Tick(), Ended = _run.Tick(), Names = new HashSet<string>(names) };

    private List<string> Lacking(ListLine list) => [.. Listings.Lacking([list], _run.Lines, _run.Windows)];
}
