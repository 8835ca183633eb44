using System.Buffers.Text;

namespace Dynamo.DynamoDb;

/// <summary>A position in a shard. Its text form is valid on every node, and does not expire.</summary>
/// <param name="Log">
/// The <see cref="LogId.Value"/>, which tells a stream from another cluster's with the same ARN.
/// </param>
/// <param name="Shard">The shard.</param>
/// <param name="Page">The page.</param>
/// <param name="Index">The index of the next entry in the page, which may be beyond its last.</param>
internal readonly record struct ShardIterator(ulong Log, int Shard, long Page, int Index)
{
    private const string Separator = "|1|";

    /// <summary>Returns the stream's ARN and the position in an iterator, or throws.</summary>
    public static (string Arn, ShardIterator Position) Parse(string text)
    {
        if (text.Split(Separator) is [var arn, var encoded] && Base64Url.IsValid(encoded))
        {
            var from = new WireReader(Base64Url.DecodeFromChars(encoded));
            var position = new ShardIterator(
                from.Fixed64(),
                from.Count(LogId.MaxShards),
                (long)(from.Number() & long.MaxValue),
                from.Count(LogPage.MaxEntries));
            if (!from.Failed && position.Format(arn) == text) return (arn, position);
        }

        throw ApiException.Validation("Invalid ShardIterator");
    }

    /// <summary>Returns the text form, which ends with a checksum.</summary>
    public string Format(string arn)
    {
        var to = new WireWriter(48);
        to.Fixed64(Log);
        to.Count(Shard);
        to.Number((ulong)Page);
        to.Count(Index);
        to.Fixed64(StableHash.Of(to.Written, StableHash.Of(arn)));
        return arn + Separator + Base64Url.EncodeToString(to.Written);
    }
}
