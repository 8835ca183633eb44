using Dynamo.Core;
using Dynamo.Http;
using Dynamo.Riak.Messages;
using Google.Protobuf;

namespace Dynamo.Riak;

/// <summary>Handlers for bucket property, bucket type and preference list requests.</summary>
internal static class BucketRequests
{
    public static Reply Get(INodePort node, RpbGetBucketReq request) =>
        RiakNames.BucketWithoutKey(node, request.Type, request.Bucket, out var bucket) is { Length: > 0 } error
            ? Reply.Error(error)
            : Reply.To(MessageCodes.GetBucket, new RpbGetBucketResp { Props = Write(node.Properties(bucket)) });

    public static async Task<Reply> Set(INodePort node, RpbSetBucketReq request)
    {
        if (request.Props is null) return Reply.MissingField("props");
        var error = RiakNames.BucketWithoutKey(node, request.Type, request.Bucket, out var bucket);
        BucketProperties changed = null!;
        if (error.Length == 0) error = Apply(request.Props, node.Properties(bucket), out changed);
        if (error.Length == 0) error = changed.Check();
        if (error.Length == 0) error = await node.SetProperties(bucket, changed).ConfigureAwait(false);
        return error.Length == 0 ? Reply.To(MessageCodes.SetBucket) : Reply.Error(error);
    }

    public static async Task<Reply> Reset(INodePort node, RpbGetBucketReq request)
    {
        var error = RiakNames.BucketWithoutKey(node, request.Type, request.Bucket, out var bucket);
        if (error.Length == 0) error = await node.SetProperties(bucket, null).ConfigureAwait(false);
        return error.Length == 0 ? Reply.To(MessageCodes.ResetBucket) : Reply.Error(error);
    }

    public static Reply GetType(INodePort node, RpbGetBucketTypeReq request) => RiakNames.TryType(node, request.Type, out var type)
        ? Reply.To(MessageCodes.GetBucket, new RpbGetBucketResp { Props = Write(type.Properties) })
        : NoType(request.Type);

    public static async Task<Reply> SetType(INodePort node, RpbSetBucketTypeReq request)
    {
        if (request.Props is null) return Reply.MissingField("props");
        if (!RiakNames.TryType(node, request.Type, out var type)) return NoType(request.Type);
        if (type.Name == TypedBucket.Default) return Reply.Error(TypeEndpoints.DefaultTypeMessage);
        var error = Apply(request.Props, type.Properties, out var changed);
        if (error.Length == 0) error = changed.Check();
        if (error.Length == 0) error = await node.SetProperties(TypedBucket.OfType(type.Name), changed).ConfigureAwait(false);
        return error.Length == 0 ? Reply.To(MessageCodes.SetBucket) : Reply.Error(error);
    }

    /// <summary>Returns a key's active preference list.</summary>
    public static async Task<Reply> Preflist(INodePort node, RpbGetBucketKeyPreflistReq request)
    {
        var error = RiakNames.Key(node, request.Type, request.Bucket, request.Key, out var key);
        if (error.Length > 0) return Reply.Error(error);
        var (partition, nodes) = await Http.Preflist.Of(node, key).ConfigureAwait(false);
        var items = nodes.Select(one => new RpbBucketKeyPreflistItem
        {
            Partition = partition.Index,
            Node = ByteString.CopyFromUtf8(one.Node.Name),
            Primary = one.IsOwner,
        });
        return Reply.To(MessageCodes.Preflist, new RpbGetBucketKeyPreflistResp { Preflist = { items } });
    }

    private static Reply NoType(ByteString type) => Reply.Error($"Invalid bucket type: <<\"{type.ToStringUtf8()}\">>");

    // Unsupported properties are reported with Riak's defaults: key hashing is fixed and there are no hooks.
    private static RpbBucketProps Write(BucketProperties from)
    {
        var props = WriteValues(from);
        if (from.DataType is { } kind) props.Datatype = ByteString.CopyFromUtf8(DataKinds.NameOf(kind));
        if (from.DataType == DataKind.HyperLogLog) props.HllPrecision = PropertiesEndpoint.HllPrecision;
        return props;
    }

    private static RpbBucketProps WriteValues(BucketProperties from) => new()
    {
        NVal = (uint)from.NVal,
        AllowMult = from.AllowMult,
        LastWriteWins = from.LastWriteWins,
        HasPrecommit = true,
        HasPostcommit = true,
        ChashKeyfun = Function("riak_core_util", "chash_std_keyfun"),
        Linkfun = Function("riak_kv_wm_link_walker", "mapreduce_linkfun"),
        Pr = RiakQuorums.Write(from.PR),
        R = RiakQuorums.Write(from.R),
        W = RiakQuorums.Write(from.W),
        Pw = RiakQuorums.Write(from.PW),
        Dw = RiakQuorums.Write(from.DW),
        Rw = RiakQuorums.Write(from.RW),
        BasicQuorum = from.BasicQuorum,
        NotfoundOk = from.NotFoundOk,
    };

    private static string Apply(RpbBucketProps props, BucketProperties properties, out BucketProperties changed)
    {
        var error = "";
        changed = properties with
        {
            NVal = props.HasNVal ? (int)Math.Min(props.NVal, int.MaxValue) : properties.NVal,
            AllowMult = props.HasAllowMult ? props.AllowMult : properties.AllowMult,
            LastWriteWins = props.HasLastWriteWins ? props.LastWriteWins : properties.LastWriteWins,
            BasicQuorum = props.HasBasicQuorum ? props.BasicQuorum : properties.BasicQuorum,
            NotFoundOk = props.HasNotfoundOk ? props.NotfoundOk : properties.NotFoundOk,
            PR = Size("pr", props.HasPr, props.Pr, properties.PR),
            R = Size("r", props.HasR, props.R, properties.R),
            W = Size("w", props.HasW, props.W, properties.W),
            PW = Size("pw", props.HasPw, props.Pw, properties.PW),
            DW = Size("dw", props.HasDw, props.Dw, properties.DW),
            RW = Size("rw", props.HasRw, props.Rw, properties.RW),
        };
        if (props.Precommit.Count + props.Postcommit.Count > 0) error = PropertyNames.HooksUnsupportedMessage;
        if (props.HasHllPrecision)
            error = PropertiesEndpoint.CheckHllPrecision((int)Math.Min(props.HllPrecision, int.MaxValue)) ?? error;
        var datatype = properties.DataType is { } kind ? DataKinds.NameOf(kind) : "";
        if (props.HasDatatype && props.Datatype.ToStringUtf8() != datatype)
            error = "The datatype cannot be changed after the bucket type is created.";
        // An unset rw is reported as "quorum", and clients send back what they received.
        if (changed.RW == QuorumSize.Quorum) changed = changed with { RW = default };
        return error;

        QuorumSize Size(string name, bool isSet, uint raw, QuorumSize old)
        {
            if (!isSet) return old;
            if (!RiakQuorums.TryRead(raw, out var size))
                error = $"{name} is {raw}, which is neither a replica count nor a symbolic quorum value.";
            return size;
        }
    }

    private static RpbModFun Function(string module, string function) =>
        new() { Module = ByteString.CopyFromUtf8(module), Function = ByteString.CopyFromUtf8(function) };
}

/// <summary>Decodes and validates bucket and key names, using Riak's error messages where they exist.</summary>
/// <remarks>
/// Bucket names are text here but bytes in Riak, so binary names are escaped with <see cref="KeyText"/>.
/// </remarks>
internal static class RiakNames
{
    /// <summary>The error for an unknown bucket type. Some requests reword it.</summary>
    public const string NoType = "no_type";

    private static readonly ByteString Default = ByteString.CopyFromUtf8(TypedBucket.Default);

    /// <summary>Decodes a bucket name; an empty type means the default. Returns an error message, or "".</summary>
    public static string Bucket(INodePort node, ByteString type, ByteString raw, out string bucket)
    {
        bucket = "";
        if (raw.IsEmpty) return "Bucket cannot be zero-length";
        var known = TypedBucket.Default;
        if (!IsDefault(type))
        {
            if (!TryType(node, type, out var found)) return NoType;
            known = found.Name;
        }

        var text = KeyText.Of(raw.Span);
        var error = PathParameters.CheckBucket(text);
        return error.Length > 0 ? error : TypedBucket.TryName(known, text, out bucket);
    }

    /// <summary>Converts a bucket name from a listing back to its original bytes.</summary>
    public static ByteString Write(ReadOnlyMemory<byte> bucket) =>
        UnsafeByteOperations.UnsafeWrap(KeyText.Bytes(bucket.ToArray()));

    /// <summary>Attempts to find an active bucket type. An empty name means the default type.</summary>
    public static bool TryType(INodePort node, ByteString raw, out BucketType type)
    {
        type = null!;
        if (IsDefault(raw))
        {
            var properties = node.Properties(TypedBucket.OfType(TypedBucket.Default));
            type = new BucketType(TypedBucket.Default, properties, IsActive: true);
            return true;
        }

        return PercentEncoding.TryDecodeUtf8(raw.Span, out var name)
            && node.BucketTypes.TryGetValue(name, out type!) && type.IsActive;
    }

    private static bool IsDefault(ByteString type) => type.IsEmpty || type == Default;

    /// <inheritdoc cref="Bucket"/>
    /// <remarks>For bucket-level requests, where Riak words the unknown-type error differently.</remarks>
    public static string BucketWithoutKey(INodePort node, ByteString type, ByteString raw, out string bucket)
    {
        var error = Bucket(node, type, raw, out bucket);
        return error == NoType ? $"No bucket-type named '{type.ToStringUtf8()}'" : error;
    }

    /// <summary>Decodes a key. Returns an error message, or "".</summary>
    public static string Key(INodePort node, ByteString type, ByteString raw, ByteString name, out Key key)
    {
        key = null!;
        var error = Bucket(node, type, raw, out var bucket);
        if (error.Length > 0) return error;
        if (name.IsEmpty) return "Key cannot be zero-length";
        var isValid = Core.Key.TryCreate(
            TypedBucket.TypeOf(bucket), TypedBucket.BucketOf(bucket), name.Span, out key, out var keyError);
        return isValid ? "" : keyError;
    }
}
