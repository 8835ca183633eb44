namespace Dynamo.Core.Tests.DataTypes;

/// <summary>The versions that an update removes are resolved once, however often it is forwarded.</summary>
public class DataRemovesTests
{
    private static readonly DataPath Home = DataPath.Root(DataKind.Map).Field(DataKind.Map, "home"u8);
    private static readonly DataPath Visits = Home.Field(DataKind.Counter, "visits"u8);
    private static readonly DataPath City = Home.Field(DataKind.Register, "city"u8);

    [Fact]
    public void A_forwarded_update_still_removes_the_fields_that_it_recreates()
    {
        var update = new DataUpdate(DataKind.Map).Remove(Home).Increment(Visits, 3).Assign(City, "Oslo"u8);
        var resolved = DataRemoves.Resolve(update, null, DataRows.Of([.. new[] { City, Visits }.Select(RowOf).Order()]));
        var forwarded = DataRemoves.Resolve(DataUpdate.Read(resolved.ToValue(), out _)!, null, DataRows.Empty);
        foreach (var path in (DataPath[])[Visits, City])
        {
            Assert.Equal(Seen(path), resolved.RemovedVersionsAt(path));
            Assert.Equal(Seen(path), forwarded.RemovedVersionsAt(path));
        }

        Assert.Equal(3, forwarded.Changes.Single(static change => change.Path == Visits).Delta);
    }

    private static Dot DotOf(DataPath path) => new(new ReplicaId(new NodeId("n1"), 1), path == City ? 1UL : 2UL);

    private static VersionVector Seen(DataPath path) => VersionVector.Of(DotRange.Of(DotOf(path)));

    private static DataRow RowOf(DataPath path)
    {
        var version = new Sibling(DotOf(path), 1, new Value { Body = "1"u8.ToArray() });
        return new DataRow(path.Bytes.ToArray(),
            Record.Empty.Put(VersionVector.Empty, version, DotRange.Of(version.Dot)));
    }
}
