namespace Dynamo.Core.Coordination;

/// <summary>The coordinator of a range read within one partition key.</summary>
internal sealed class InFlightRange(CoordinatingNode node, RequestOrigin origin, RangeReadRequest request)
    : InFlightPage(node, origin, "range", request.Timeout, request.Limit)
{
    public override Key Key => request.Partition;

    protected override ItemForm Form => request.Form;

    protected override void Begin() => Scan(Key, request.Range, scanned =>
        Fill(Key, request.Range, scanned, last => Result = new RangePage(TakeItems(), last) { Payloads = Payloads }));
}
