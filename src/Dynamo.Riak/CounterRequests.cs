using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Riak;

/// <summary>Handlers for Riak 1.4 counter requests.</summary>
internal static class CounterRequests
{
    public static async Task<Reply> Get(INodePort node, RpbCounterGetReq request)
    {
        var error = RiakNames.Key(node, ByteString.Empty, request.Bucket, request.Key, out var key);
        if (error.Length > 0) return Reply.Error(error);
        var bucket = node.Properties(key.Bucket);
        var quorums = new RiakQuorums(bucket);
        var options = new GetOptions
        {
            R = quorums.ReadNonZero(request.HasR, request.R, bucket.R),
            PR = quorums.Read(request.HasPr, request.Pr, bucket.PR),
            BasicQuorum = request.HasBasicQuorum ? request.BasicQuorum : null,
            NotFoundOk = request.HasNotfoundOk ? request.NotfoundOk : null,
        };
        if (quorums.ExceedsNVal) return Reply.NValViolation(bucket.NVal);
        return await node.Execute(new GetRequest(key, options)).ConfigureAwait(false) switch
        {
            Found found => Respond(MessageCodes.GetCounter, Counter.ValueOf(found.Siblings)),
            NotFound => Respond(MessageCodes.GetCounter, null),
            var failure => Reply.Failure(failure),
        };
    }

    public static async Task<Reply> Update(INodePort node, RpbCounterUpdateReq request)
    {
        var error = RiakNames.Key(node, ByteString.Empty, request.Bucket, request.Key, out var key);
        if (error.Length > 0) return Reply.Error(error);
        var bucket = node.Properties(key.Bucket);
        if (bucket.IsLastWriteWins) return Reply.Error($"\"{IncrementRequest.NeedsSiblings}\"");
        var quorums = new RiakQuorums(bucket);
        var options = new PutOptions
        {
            W = quorums.ReadNonZero(request.HasW, request.W, bucket.W),
            PW = quorums.Read(request.HasPw, request.Pw, bucket.PW),
            DW = quorums.Read(request.HasDw, request.Dw, bucket.DW),
            ReturnBody = request.Returnvalue,
        }.ConfirmedBy(quorums.ReadConfirms(request.HasNodeConfirms, request.NodeConfirms), bucket);
        if (quorums.ExceedsNVal) return Reply.NValViolation(bucket.NVal);
        return await node.Execute(new IncrementRequest(key, request.Amount, options)).ConfigureAwait(false) switch
        {
            Stored stored => Respond(
                MessageCodes.UpdateCounter, request.Returnvalue ? Counter.ValueOf(stored.Siblings) ?? 0 : null),
            var failure => Reply.Failure(failure),
        };
    }

    // The message field has 64 bits, but the sum over all replicas can be larger.
    private static Reply Respond(byte request, Int128? value) => value is null ? Reply.To(request, new RpbCounterResp())
        : value >= long.MinValue && value <= long.MaxValue
            ? Reply.To(request, new RpbCounterResp { Value = (long)value })
        : Reply.Error($"The counter is {value}, which exceeds 64 bits; read it over HTTP.");
}

/// <summary>Handlers for key and bucket listings, streamed one message per page with backpressure.</summary>
internal static class ListRequests
{
    // The size limit of a non-streamed bucket list.
    private const int MaxBufferedBytes = 16 << 20;

    /// <summary>Sends the listing. Returns false if the client is gone.</summary>
    public static async Task<bool> Keys(Frames frames, INodePort node, RpbListKeysReq request, CancellationToken cancel)
    {
        if (RiakNames.BucketWithoutKey(node, request.Type, request.Bucket, out var bucket) is { Length: > 0 } error)
            return await Send(frames, Reply.Error(error)).ConfigureAwait(false);
        await foreach (var page in node.List(new ListRequest(bucket, ObjectRequests.Timeout(request.Timeout)), cancel).ConfigureAwait(false))
        {
            if (page is not Listing listing) return await Send(frames, Reply.Failure(page)).ConfigureAwait(false);
            var batch = new RpbListKeysResp { Keys = { listing.Names.Select(Bytes) } };
            if (listing.Names.Length > 0 && !await Send(frames, Respond(batch)).ConfigureAwait(false)) return false;
            if (listing.Last) break;
        }

        return await Send(frames, Respond(new RpbListKeysResp { Done = true })).ConfigureAwait(false);

        static Reply Respond(RpbListKeysResp message) => Reply.To(MessageCodes.ListKeys, message);
    }

    /// <inheritdoc cref="Keys"/>
    public static async Task<bool> Buckets(Frames frames, INodePort node, RpbListBucketsReq request, CancellationToken cancel)
    {
        if (!RiakNames.TryType(node, request.Type, out var type))
            return await Send(frames, Reply.Error($"No bucket-type named '{request.Type.ToStringUtf8()}'")).ConfigureAwait(false);
        var buffered = new RpbListBucketsResp();
        var bytes = 0;
        var typeScope = type.Name == TypedBucket.Default ? null : TypedBucket.OfType(type.Name);
        await foreach (var page in node.List(new ListRequest(typeScope, ObjectRequests.Timeout(request.Timeout)), cancel).ConfigureAwait(false))
        {
            if (page is not Listing listing) return await Send(frames, Reply.Failure(page)).ConfigureAwait(false);
            var batch = new RpbListBucketsResp { Buckets = { listing.Names.Select(RiakNames.Write) } };
            if (request.Stream && listing.Names.Length > 0 && !await Send(frames, Respond(batch)).ConfigureAwait(false))
                return false;
            if (!request.Stream) buffered.Buckets.AddRange(batch.Buckets);
            if (!request.Stream && (bytes += listing.Names.Sum(static name => name.Length)) > MaxBufferedBytes)
                return await Send(frames, Reply.Error("The list is too large for one response; use stream.")).ConfigureAwait(false);
            if (listing.Last) break;
        }

        return await Send(frames, Respond(request.Stream ? new RpbListBucketsResp { Done = true } : buffered)).ConfigureAwait(false);

        static Reply Respond(RpbListBucketsResp message) => Reply.To(MessageCodes.ListBuckets, message);
    }

    private static async Task<bool> Send(Frames frames, Reply reply) => await frames.Send(reply.Code, reply.Message).ConfigureAwait(false);

    private static ByteString Bytes(ReadOnlyMemory<byte> name) => UnsafeByteOperations.UnsafeWrap(name);
}
