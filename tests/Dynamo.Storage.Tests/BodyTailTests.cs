namespace Dynamo.Storage.Tests;

/// <summary>The fingerprint by which the redo log's writer avoids reading a row's previous record.</summary>
public class BodyTailTests
{
    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 500)]
    [InlineData(500, 0)]
    [InlineData(500, 500)]
    public void A_repeated_end_is_found_anywhere_in_a_body(int bytesBefore, int bytesAfter)
    {
        var previous = Bytes(1, 1000);
        byte[] body = [.. Bytes(2, bytesBefore), .. previous[^BackReference.MinLength..], .. Bytes(3, bytesAfter)];

        Assert.True(BodyTail.Of(previous).MayOccurIn(body));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    public void A_repeated_end_is_found_before_other_occurrences_of_its_last_bytes(int occurrences)
    {
        byte[] previous = [.. Bytes(1, 1000), 7, 7, 7, 7];

        Assert.True(BodyTail.Of(previous).MayOccurIn([.. previous, .. Enumerable.Repeat((byte)7, occurrences)]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    [InlineData(BackReference.MinLength - 1)]
    public void A_new_value_with_a_short_common_end_is_ruled_out(int commonBytes)
    {
        var end = Bytes(1, commonBytes);

        Assert.False(BodyTail.Of([.. Bytes(2, 1000), .. end]).MayOccurIn([.. Bytes(3, 1000), .. end]));
    }

    private static byte[] Bytes(int seed, int length)
    {
        var bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return bytes;
    }
}
