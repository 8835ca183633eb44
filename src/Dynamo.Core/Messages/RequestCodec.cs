using System.Diagnostics;

namespace Dynamo.Core.Contracts;

/// <summary>The encoding of client requests and outcomes, for remote clients and inside forwarded messages.</summary>
/// <remarks>A <see cref="RequestTag"/> or <see cref="OutcomeTag"/> precedes the <see cref="WireFields"/>.</remarks>
internal static partial class RequestCodec
{
    /// <summary>Appends a client's request.</summary>
    public static void WriteRequest(WireWriter to, ClientRequest request)
    {
        switch (request)
        {
            case GetRequest r:
                to.Byte((byte)RequestTag.GetRequest);
                to.Key(r.Key);
                Options(to, r.Options);
                break;
            case PutRequest r:
                to.Byte((byte)RequestTag.PutRequest);
                to.Key(r.Key);
                to.Bytes(r.Context.Span);
                to.OptionalValue(r.Value);
                Options(to, r.Options);
                break;
            case ConsistentWriteRequest r:
                if (r.Capture is not null) WriteCapture(to, r.Capture);
                to.Byte((byte)RequestTag.ConsistentWriteRequest);
                to.Key(r.Key);
                to.OptionalValue(r.Value);
                to.Byte((byte)r.Condition);
                Options(to, r.Options);
                to.Bytes(r.Context.Span);
                break;
            case DeleteRequest r:
                to.Byte((byte)RequestTag.DeleteRequest);
                to.Key(r.Key);
                to.Bytes(r.Context.Span);
                Options(to, r.Options);
                Options(to, r.ReadOptions);
                break;
            case ListRequest r:
                to.Byte((byte)RequestTag.ListRequest);
                to.OptionalBucket(r.Bucket);
                to.OptionalSpan(r.Timeout);
                break;
            case IncrementRequest r:
                to.Byte((byte)RequestTag.IncrementRequest);
                to.Key(r.Key);
                to.Signed(r.Delta);
                Options(to, r.Options);
                // For a CRDT key, the request carries an update.
                if (r.Key.IsData) RecordCodec.Write(to, r.Update!);
                break;
            case OwnerReadRequest r:
                to.Byte((byte)RequestTag.OwnerReadRequest);
                to.Key(r.Key);
                to.Number(r.RingVersion);
                to.Count(r.ShowUpTo);
                Options(to, r.Options);
                break;
            case WatchRequest r:
                WriteWatch(to, r);
                break;
            case BucketAdminRequest r:
                WriteAdministration(to, r);
                break;
            case RangeReadRequest or ScanRequest or CommitRequest or ReadTogetherRequest:
                WriteTransaction(to, request);
                break;
            case LogRequest r:
                WriteLog(to, r);
                break;
            case ReadListing r:
                to.Byte((byte)RequestTag.ReadListing);
                to.Fixed64(r.Listing);
                to.Byte((byte)r.Step);
                to.OptionalBucket(r.Bucket);
                break;
            case FindRequest r:
                to.Byte((byte)RequestTag.FindRequest);
                to.Range(r.Range);
                to.Count(r.Limit);
                to.Text(r.Pattern);
                to.OptionalSpan(r.Timeout);
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {request.GetType().Name}.");
        }
    }

    /// <summary>Reads a client's request. If the input is invalid, fails the reader and returns null.</summary>
    public static ClientRequest? ReadRequest(ref WireReader from)
    {
        var tag = from.Byte();
        if (from.Failed) return null;
        ClientRequest? request = (RequestTag)tag switch
        {
            RequestTag.GetRequest => new GetRequest(from.Key(), GetOptions(ref from)),
            RequestTag.PutRequest => new PutRequest(
                from.Key(), from.Context(), from.OptionalValue(),
                PutOptions(ref from)),
            RequestTag.ConsistentWriteRequest => ReadConsistentWrite(ref from),
            (RequestTag)CapturePrefix => ReadCapturedWrite(ref from),
            RequestTag.LogExtentRequest or RequestTag.ReadLogRequest or RequestTag.TrimLogRequest =>
                ReadLog((RequestTag)tag, ref from),
            RequestTag.DeleteRequest => new DeleteRequest(
                from.Key(), from.Context(), PutOptions(ref from), GetOptions(ref from)),
            RequestTag.ListRequest => new ListRequest(from.OptionalBucket(), from.OptionalSpan()),
            RequestTag.WatchRequest => ReadWatchRequest(ref from),
            RequestTag.BucketAdminRequest => ReadBucketAdminRequest(ref from),
            RequestTag.RangeReadRequest => ReadRangeRequest(ref from),
            RequestTag.ScanRequest => ReadScanRequest(ref from),
            RequestTag.CommitRequest => ReadCommitRequest(ref from),
            RequestTag.ReadTogetherRequest => new ReadTogetherRequest(from.Keys()) { Timeout = from.OptionalSpan() },
            RequestTag.IncrementRequest => Increment(ref from),
            RequestTag.OwnerReadRequest => new OwnerReadRequest(
                from.Key(), from.Number(), from.Count(int.MaxValue), GetOptions(ref from)),
            RequestTag.ReadListing =>
                new ReadListing(from.Fixed64(), from.Enum(ListingStep.Cancel), from.OptionalBucket()),
            RequestTag.FindRequest => new FindRequest(from.Range(), from.Count(FindRequest.MaxPageSize))
            {
                Pattern = from.Text(FindRequest.MaxTermBytes),
                Timeout = from.OptionalSpan(),
            },
            _ => null,
        };
        if (request is null) from.Fail($"No request has the tag {tag}.");
        return from.Failed ? null : request;
    }

    private static ConsistentWriteRequest ReadConsistentWrite(ref WireReader from) => new(
        from.Key(), from.OptionalValue(), from.Enum(WriteCondition.Unchanged),
        PutOptions(ref from))
    {
        Context = from.Context(),
    };

    private static IncrementRequest Increment(ref WireReader from)
    {
        var increment = new IncrementRequest(from.Key(), from.Signed(), PutOptions(ref from));
        return from.Failed || !increment.Key.IsData ? increment : increment with { Update = RecordCodec.ReadValue(ref from) };
    }

    private static void Options(WireWriter to, GetOptions options)
    {
        // 0 = no options, 1 = options follow, 2 = they follow and include the expiry (from protocol level 6).
        // 3 and 4 are like 1 and 2, and include the age (from protocol level 7).
        // The bits above these three hold the reservation (from protocol level 13).
        var kind = options.IncludeExpiry ? 2 : options != Core.GetOptions.None ? 1 : 0;
        to.Byte((byte)((options.IncludeAge ? kind + 2 : kind) | ((int)options.Reserves << 3)));
        if (options == Core.GetOptions.None) return;
        to.Size(options.R);
        to.Size(options.PR);
        to.OptionalBool(options.NotFoundOk);
        to.OptionalBool(options.BasicQuorum);
        to.OptionalSpan(options.Timeout);
    }

    private static GetOptions GetOptions(ref WireReader from)
    {
        var head = from.Byte();
        var (kind, reserves) = (head & 7, (Reservation)(head >> 3));
        if (kind > 4 || reserves > Reservation.Rewrite || (kind == 0 && head != 0))
            from.Fail("A get has unknown options.");
        return kind == 0 ? Core.GetOptions.None : new GetOptions
        {
            R = from.Size(),
            PR = from.Size(),
            NotFoundOk = from.OptionalBool(),
            BasicQuorum = from.OptionalBool(),
            Timeout = from.OptionalSpan(),
            IncludeExpiry = kind is 2 or 4,
            IncludeAge = kind > 2,
            Reserves = reserves,
        };
    }

    private static void Options(WireWriter to, PutOptions options)
    {
        to.Bool(options != Core.PutOptions.None);
        if (options == Core.PutOptions.None) return;
        to.Size(options.W);
        to.Size(options.PW);
        to.Size(options.DW);
        to.OptionalSpan(options.Timeout);
        // Flags: 1 = return the body, 2 = TTL follows (from protocol level 1), 4 = fallback time follows (from 11),
        // 8 = reserved version follows, 16 = expiry time follows (both from 13).
        var flags = (options.ReturnBody ? 1 : 0) | (options.Ttl is null ? 0 : 2) | (options.ExpiresAt == 0 ? 0 : 16);
        to.Byte((byte)(flags | (options.FallbackTime is null ? 0 : 4) | (options.Reserved is null ? 0 : 8)));
        if (options.Ttl is { } ttl) to.Span(ttl);
        if (options.FallbackTime is { } fallback) to.Span(fallback);
        options.Reserved?.Write(to);
        if (options.ExpiresAt != 0) to.Signed(options.ExpiresAt);
    }

    private static PutOptions PutOptions(ref WireReader from)
    {
        if (!from.Bool()) return Core.PutOptions.None;
        var options = new PutOptions
        {
            W = from.Size(),
            PW = from.Size(),
            DW = from.Size(),
            Timeout = from.OptionalSpan(),
        };
        var flags = from.Byte();
        if (flags > 31) from.Fail("A put has unknown options.");
        TimeSpan? ttl = (flags & 2) != 0 ? from.Span() : null, fallback = (flags & 4) != 0 ? from.Span() : null;
        if (fallback is { TotalHours: < 0 or > 1 }) from.Fail("A put's fallback time is out of range.");
        var reserved = (flags & 8) != 0 ? ReservedVersion.Read(ref from) : null;
        return options with
        {
            ReturnBody = (flags & 1) != 0,
            Ttl = ttl,
            FallbackTime = fallback,
            Reserved = reserved,
            ExpiresAt = (flags & 16) != 0 ? from.ExpiryTime() : 0,
        };
    }

    // Replaces OutcomeTag.Stored, and only for a client that has sent a fallback time.
    private const byte FallenBackTag = 22;

    /// <summary>Appends an outcome, truncating its reason to 1,000 characters.</summary>
    public static void WriteOutcome(WireWriter to, Outcome outcome)
    {
        if (ReservedVersion.Of(outcome) is { } reserved) WriteReserved(to, reserved);
        else if (outcome is Found { Age: { Ticks: > 0 } age }) WriteAge(to, age);
        if (BucketTraits.Of(outcome) is { } traits) WriteTraits(to, traits);
        switch (outcome)
        {
            case OwnerRead o:
                to.Byte((byte)OutcomeTag.OwnerRead);
                Quorum(to, o.Quorum);
                to.Fixed64(o.Versions);
                to.Bool(o.Shown is not null);
                if (o.Shown is not null) WriteOutcome(to, o.Shown);
                break;
            case Found o:
                to.Byte((byte)OutcomeTag.Found);
                RecordCodec.Write(to, o.Siblings, o.IncludesExpiry);
                to.Context(o.Context, o.IsWithoutOwners);
                break;
            case NotFound o:
                to.Byte((byte)OutcomeTag.NotFound);
                to.Context(o.Context, o.IsWithoutOwners);
                to.Bool(o.DeletedAt is not null);
                if (o.DeletedAt is { } deletedAt) to.Signed(deletedAt);
                break;
            case Stored o:
                to.Byte(o.HasFallenBack ? FallenBackTag : (byte)OutcomeTag.Stored);
                // Only a consistent write has a version, so an older reader never sees the mark.
                to.Context(o.Context, isMarked: o.Version != 0);
                RecordCodec.Write(to, o.Siblings);
                if (o.Version != 0) to.Signed(o.Version);
                break;
            case ConditionFailed o:
                to.Byte((byte)OutcomeTag.ConditionFailed);
                to.Bool(o.KeyExists);
                break;
            case WatchPage o:
                WriteWatch(to, o);
                break;
            case CurrentProperties o:
                WriteAdministration(to, o);
                break;
            case RangePage or ScanPage or Committed or Canceled or TokenReused or KeySnapshot:
                WriteTransaction(to, outcome);
                break;
            case LogExtent o:
                WriteLog(to, o);
                break;
            case LogSlice o:
                WriteLog(to, o);
                break;
            case Listing o:
                to.Byte((byte)OutcomeTag.Listing);
                to.OptionalBucket(o.Bucket);
                to.Names(o.Names);
                to.Bool(o.Last);
                break;
            case Matches o:
                to.Byte((byte)OutcomeTag.Matches);
                to.List(o.Places, WireFields.Place);
                to.Bool(o.Last);
                break;
            case Unavailable o:
                to.Byte((byte)OutcomeTag.Unavailable);
                QuorumFailure(to, o.Kind, o.Needed, o.Got, o.MayTakeEffect);
                break;
            case TimedOut o:
                to.Byte((byte)OutcomeTag.TimedOut);
                QuorumFailure(to, o.Kind, o.Needed, o.Got, o.MayTakeEffect);
                break;
            case TooLarge o:
                Rejection(to, OutcomeTag.TooLarge, o.Reason);
                break;
            case BadContext o:
                Rejection(to, OutcomeTag.BadContext, o.Reason);
                break;
            case BadRequest o:
                Rejection(to, OutcomeTag.BadRequest, o.Reason);
                break;
            case Overloaded o:
                Rejection(to, OutcomeTag.Overloaded, o.Reason);
                break;
            case NotReady o:
                Rejection(to, OutcomeTag.NotReady, o.Reason);
                break;
            default:
                throw new UnreachableException($"No wire format is defined for {outcome.GetType().Name}.");
        }
    }

    /// <summary>Reads an outcome. If the input is invalid, fails the reader and returns null.</summary>
    public static Outcome? ReadOutcome(ref WireReader from)
    {
        var tag = from.Byte();
        if (from.Failed) return null;
        Outcome? outcome = (OutcomeTag)tag switch
        {
            OutcomeTag.OwnerRead => new OwnerRead(Quorum(ref from), from.Fixed64(), from.Bool() ? ReadGetOutcome(ref from) : null),
            (OutcomeTag)TraitsPrefix => ReadWithTraits(ref from),
            (OutcomeTag)ReservedPrefix => ReadWithReserved(ref from),
            (OutcomeTag)AgePrefix => ReadWithAge(ref from),
            OutcomeTag.Found => ReadFound(ref from),
            OutcomeTag.NotFound => ReadNotFound(ref from),
            OutcomeTag.Stored => ReadStored(ref from),
            (OutcomeTag)FallenBackTag => ReadStored(ref from) with { HasFallenBack = true },
            OutcomeTag.ConditionFailed => new ConditionFailed(from.Bool()),
            OutcomeTag.WatchPage => ReadWatchPage(ref from),
            OutcomeTag.CurrentProperties => new CurrentProperties(from.BucketProperties(out _)),
            >= OutcomeTag.RangePage and <= OutcomeTag.ScanPage => ReadTransactionOutcome((OutcomeTag)tag, ref from),
            OutcomeTag.LogExtent => ReadLogExtent(ref from),
            OutcomeTag.LogSlice => ReadLogSlice(ref from),
            OutcomeTag.Listing => new Listing(from.OptionalBucket(), from.Names(), from.Bool()),
            OutcomeTag.Matches => new Matches(
                from.List(FindRequest.MaxPageSize, WireFields.MinPlaceBytes, WireFields.Place), from.Bool()),
            OutcomeTag.Unavailable => new Unavailable(
                from.Enum(QuorumKind.DW), Replicas(ref from), Replicas(ref from), from.Bool()),
            OutcomeTag.TimedOut => new TimedOut(
                from.Enum(QuorumKind.DW), Replicas(ref from), Replicas(ref from), from.Bool()),
            OutcomeTag.TooLarge => new TooLarge(from.Text(WireFields.MaxReasonBytes)),
            OutcomeTag.BadContext => new BadContext(from.Text(WireFields.MaxReasonBytes)),
            OutcomeTag.BadRequest => new BadRequest(from.Text(WireFields.MaxReasonBytes)),
            OutcomeTag.Overloaded => new Overloaded(from.Text(WireFields.MaxReasonBytes)),
            OutcomeTag.NotReady => new NotReady(from.Text(WireFields.MaxReasonBytes)),
            _ => null,
        };
        if (outcome is null) from.Fail($"No outcome has the tag {tag}.");
        return from.Failed ? null : outcome;
    }

    private static void QuorumFailure(WireWriter to, QuorumKind kind, int needed, int got, bool mayTakeEffect)
    {
        to.Byte((byte)kind);
        to.Count(needed);
        to.Count(got);
        to.Bool(mayTakeEffect);
    }

    private static void Quorum(WireWriter to, ReadQuorum quorum)
    {
        to.Count(quorum.N);
        to.Count(quorum.R);
        to.Count(quorum.PR);
        to.Bool(quorum.NotFoundOk);
        to.Bool(quorum.BasicQuorum);
    }

    private static ReadQuorum Quorum(ref WireReader from) => new(
        from.Count(BucketProperties.MaxNVal), from.Count(QuorumSize.MaxNumber), from.Count(QuorumSize.MaxNumber),
        from.Bool(), from.Bool());

    // Accepts only the results of a get, so that untrusted input cannot nest outcomes without limit.
    private static Outcome? ReadGetOutcome(ref WireReader from, bool allowsTraits = true)
    {
        var tag = from.Byte();
        switch ((OutcomeTag)tag)
        {
            case (OutcomeTag)TraitsPrefix when allowsTraits:
                return ReadWithTraits(ref from);
            case OutcomeTag.Found:
                return ReadFound(ref from);
            case OutcomeTag.NotFound:
                return ReadNotFound(ref from);
            default:
                from.Fail($"An owner read contains an outcome with the tag {tag}; expected Found or NotFound.");
                return null;
        }
    }

    private static Found ReadFound(ref WireReader from) =>
        new(RecordCodec.ReadSiblings(ref from), from.Context(out var isWithoutOwners))
        { IsWithoutOwners = isWithoutOwners };

    private static NotFound ReadNotFound(ref WireReader from) =>
        new(from.Context(out var isWithoutOwners), from.Bool() ? from.Signed() : null)
        { IsWithoutOwners = isWithoutOwners };

    private static Stored ReadStored(ref WireReader from) =>
        new(from.Context(out var hasVersion), RecordCodec.ReadSiblings(ref from))
        {
            Version = hasVersion ? from.Signed() : 0,
        };

    private static int Replicas(ref WireReader from) => from.Count(PartitionId.MaxCount);

    // A reason may include a database driver's message of any length. Truncate it, or the reader would reject it.
    private static void Rejection(WireWriter to, OutcomeTag tag, string reason)
    {
        to.Byte((byte)tag);
        to.Text(reason.Length <= WireFields.MaxReasonLength ? reason : reason[..WireFields.MaxReasonLength]);
    }

    /// <summary>Reads a forwarded request, and fails the reader unless it is of the expected kind.</summary>
    public static T ReadForwarded<T>(ref WireReader from, string kind)
        where T : ClientRequest
    {
        var request = ReadRequest(ref from);
        if (request is not (T or null)) from.Fail($"A forwarded request is not {kind}.");
        return (request as T)!;
    }
}
