namespace Dynamo.Simulation.Tests;

/// <summary>Tests the black-box checker for sets and maps on constructed histories.</summary>
public class ClientDataCheckerTests
{
    private static readonly DataPath Map = DataPath.Root(DataKind.Map);
    private static readonly DataPath City = Map.Field(DataKind.Map, "home"u8).Field(DataKind.Register, "city"u8);
    private readonly RunHistory _history = new();
    private readonly DataHistory _data = new(Key.OfData("default", "people", "alice"));
    private long _now;

    public ClientDataCheckerTests() => _history.DataTypes.Add(_data);

    [Fact]
    public void A_field_that_survives_the_removal_of_its_map_is_resurrected()
    {
        Put(City);
        Remove(Map.Field(DataKind.Map, "home"u8), Seen(City));
        Assert.Equal((0, 1), Check(City));
        Assert.Equal((0, 0), Check());
    }

    [Fact]
    public void A_field_survives_a_remove_that_did_not_observe_it()
    {
        Put(City);
        Remove(City, Seen());
        Assert.Equal((0, 0), Check(City));
    }

    [Fact]
    public void A_field_added_again_after_a_remove_may_be_present()
    {
        Put(City);
        Remove(City, Seen(City));
        Put(City);
        Assert.Equal((0, 0), Check(City));
    }

    [Fact]
    public void A_missing_field_that_was_never_removed_is_lost_unless_faults_destroyed_it()
    {
        Put(City);
        Assert.Equal((1, 0), Check());
        _history.Of(_data.Key.At(City)).CopiesLost.AddRange([new CopyLost(new NodeId("n1"), 99), new CopyLost(new NodeId("n2"), 99)]);
        Assert.Equal((0, 0), Check());
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    public void An_element_must_be_found_when_the_read_includes_an_owner_that_stored_it(int replicas, int findings)
    {
        Put(City);
        _data.ElementQueries.Add(new ElementQuery(City, replicas, ++_now, ++_now, NotFound.Nothing));
        Assert.Equal(findings, Findings());
        _data.ElementQueries.Clear();
        _data.ElementQueries.Add(new ElementQuery(City, replicas, Began: 0, Ended: _now, NotFound.Nothing));
        Assert.Equal(0, Findings());

        int Findings()
        {
            var verdict = new Verdict();
            new WhatStaysIsFound().Check(_history, verdict);
            return verdict.Findings.Count;
        }
    }

    private void Put(DataPath path) => Add(new DataStep(path, IsRemove: false, "Oslo"), given: null);

    private void Remove(DataPath path, ObservedData given) => Add(new DataStep(path, IsRemove: true), given);

    private void Add(DataStep step, ObservedData? given) => _data.Operations.Add(new DataOperation
    {
        Id = _data.Operations.Count + 1,
        Client = "c1",
        Began = ++_now,
        Ended = ++_now,
        Steps = [step],
        Given = given,
        RequiredCopies = 2,
        Owners = 2,
        Outcome = new Stored(default, []),
    });

    private ObservedData Seen(params DataPath[] places) =>
        new(_now, _now, default, places.ToDictionary(static path => path, static _ => "Oslo"), static _ => VersionVector.Empty);

    private (int Lost, int Resurrected) Check(params DataPath[] left)
    {
        _data.FinalValue = Seen(left);
        var verdict = new Verdict();
        new RemovedPlacesStayAway().Check(_history, verdict);
        Assert.Equal(verdict.Lost + verdict.Resurrected, verdict.Findings.Count);
        return (verdict.Lost, verdict.Resurrected);
    }
}
