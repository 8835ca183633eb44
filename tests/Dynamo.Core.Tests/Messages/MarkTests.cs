namespace Dynamo.Core.Tests;

/// <summary>
/// A reader that is unaware of marks still decodes the number. See <see cref="WireWriter.Number(ulong, bool)"/>.
/// </summary>
public class MarkTests
{
    [Theory]
    [InlineData(0UL)]
    [InlineData(1UL)]
    [InlineData(127UL)]
    [InlineData(128UL)]
    [InlineData(1UL << 61)]
    [InlineData((ulong)long.MaxValue)]
    [InlineData(ulong.MaxValue)]
    public void A_number_is_the_same_with_a_mark(ulong number)
    {
        foreach (var isMarked in (bool[])[false, true])
        {
            var writer = new WireWriter();
            writer.Number(number, isMarked);
            var reader = new WireReader(writer.Written);
            Assert.Equal(number, reader.Number());
            reader.End();
            Assert.False(reader.Failed);
            reader = new WireReader(writer.Written);
            Assert.Equal(number, reader.Number(out var wasMarked));
            Assert.Equal(isMarked && number <= long.MaxValue, wasMarked);
        }
    }
}
