using System.Text;

namespace Dynamo.DynamoDb;

/// <summary>DescribeExport, DescribeImport, ListExports and ListImports.</summary>
internal static class TransferOperations
{
    // SDKs reject an import's NextToken if it has fewer hexadecimal digits.
    private const int TokenLength = 112, MaxListed = 25, MinArnLength = 37, MaxArnLength = 1024;

    public static Task DescribeExport(ApiCall call) => Describe(call, TransferRecord.Export, "Export");

    public static Task DescribeImport(ApiCall call) => Describe(call, TransferRecord.Import, "Import");

    public static Task ListExports(ApiCall call) => List(call, TransferRecord.Export, "MaxResults", "ExportSummaries");

    public static Task ListImports(ApiCall call) => List(call, TransferRecord.Import, "PageSize", "ImportSummaryList");

    private static async Task Describe(ApiCall call, string kind, string noun)
    {
        var arn = call.Request.RequiredString($"{noun}Arn", MinArnLength, MaxArnLength);
        call.Request.ThrowIfInvalid();
        if (RequestReader.SplitArn(arn, kind) is not (var tableArn, { Length: < 64 } id))
            throw ApiException.Validation($"Invalid {noun} ARN");
        var table = call.Request.TableNameOf(tableArn, $"{kind}Arn");
        call.Request.ThrowIfInvalid();

        // The permission was checked for the table in the ARN, which need not be the record's.
        var record = await new TransferStore(call.Store).Read($"{kind} {id}");
        if (record?.Table != table) throw new ApiException($"{noun}NotFoundException", $"{noun} not found: {arn}");
        new TransferDescription(call, record).Write();
    }

    private static async Task List(ApiCall call, string kind, string limitName, string listName)
    {
        var request = call.Request;
        var table = request.Has("TableArn") ? request.TableName("TableArn") : null;
        var limit = request.Integer(limitName, 1, MaxListed) ?? MaxListed;
        var token = request.String("NextToken", TokenLength, TokenLength);
        request.ThrowIfInvalid();
        if (token?.All(char.IsAsciiHexDigit) == false) throw ApiException.Validation("NextToken is invalid.");
        var before = token is null ? null : Encoding.ASCII.GetString(Convert.FromHexString(token)).TrimEnd();
        var records = await new TransferStore(call.Store).List(kind, before)
            .Where(found => table is null ? request.Authorization?.Allows(found.Table) != false : found.Table == table)
            .Take(limit + 1).ToListAsync();
        call.Response.WriteObjects(
            listName, records.Take(limit), record => new TransferDescription(call, record).WriteSummary());
        if (records.Count <= limit) return;
        var last = Encoding.ASCII.GetBytes(records[limit - 1].Id.PadRight(TokenLength / 2));
        call.Response.WriteString("NextToken", Convert.ToHexStringLower(last));
    }
}
