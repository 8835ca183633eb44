using Dynamo.Core;
using static Dynamo.Storage.Tests.Engines;
using static Dynamo.Storage.Tests.Samples;

namespace Dynamo.Storage.Tests;

/// <summary>The table of pending changes stays correct as it grows and shrinks.</summary>
public class PendingChangesTests
{
    [Fact]
    public void Remaining_changes_are_found_after_a_burst()
    {
        const int burst = 5_000;
        var changes = new PendingChanges<int>();
        var random = new Prng(1);
        var expected = new SortedDictionary<int, long>();
        for (var write = 0L; write < 4 * burst; write++)
        {
            // It grows to thousands of rows and shrinks to none, over and over.
            var row = random.Below(burst);
            if (write / burst % 2 == 0)
            {
                changes.Push(row, write, Put(KeyOf(row), Stored(1)));
                expected[row] = write;
            }
            else if (expected.Count > 0)
            {
                row = expected.First().Key;
                changes.Settle(row, expected[row]);
                expected.Remove(row);
            }

            if (write % 97 == 0) Assert.Equal(expected.Select(static top => (top.Key, top.Value)), changes.All().Select(static top => (top.Key, top.Value.Write)).Order());
        }
    }
}
