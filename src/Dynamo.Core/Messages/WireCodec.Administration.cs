namespace Dynamo.Core;

// A client's requests for bucket types and properties.
public static partial class WireCodec
{
    private static void WriteAdministration(WireWriter to, BucketAdminRequest request)
    {
        to.Byte((byte)RequestTag.BucketAdminRequest);
        to.Byte((byte)request.Action);
        Bucket(to, request.Bucket);
        Properties(to, request.Properties, PropertyOverrides.All);
        Properties(to, request.Expected, PropertyOverrides.All);
        to.Bytes(request.Signature.Span);
    }

    private static BucketAdminRequest ReadBucketAdminRequest(ref WireReader from) =>
        new(Enum(ref from, AdminAction.EnsureType), from.Bucket()?.Text ?? "", BucketProperties(ref from, out _))
        {
            Expected = BucketProperties(ref from, out _),
            Signature = from.Bytes(BucketAdminRequest.SignatureBytes).ToArray(),
        };

    private static void WriteAdministration(WireWriter to, CurrentProperties outcome)
    {
        to.Byte((byte)OutcomeTag.CurrentProperties);
        Properties(to, outcome.Properties, PropertyOverrides.All);
    }
}
