using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace Dynamo.DynamoDb;

/// <summary>A data file of an export, with its Base64 MD5.</summary>
internal sealed record ExportedFile(string Key, long Items, long Bytes, string Checksum);

/// <summary>The manifests of an export, in the format of DynamoDB's exports to S3.</summary>
internal static class ExportManifest
{
    public const string SummaryName = "manifest-summary.json", FilesName = "manifest-files.json";
    public const string DefinitionName = "dynamo-table.json", DataName = "data", JsonFormat = "DYNAMODB_JSON";
    public const string StartedName = "_started", Full = "FULL_EXPORT", Incremental = "INCREMENTAL_EXPORT";

    /// <summary>The file that <c>dynamo export</c> keeps in its directory until the export is complete.</summary>
    public const string UnfinishedName = "dynamo-export.unfinished";

    /// <summary>Returns the Base64 MD5 of a stream.</summary>
    public static string ChecksumOf(Stream stream) =>
#pragma warning disable CA5351 // The format prescribes MD5, which only detects damaged files.
        Convert.ToBase64String(MD5.HashData(stream));
#pragma warning restore CA5351

    public static string Format(DateTimeOffset time) => $"{time.UtcDateTime:yyyy-MM-dd'T'HH:mm:ss.fff'Z'}";

    /// <summary>Returns the summary of a full export of a table as it was at the start.</summary>
    public static JsonObject Summary(
        string tableArn, string tableId, string exportId, DateTimeOffset start, DateTimeOffset end,
        List<ExportedFile> files) =>
        new()
        {
            ["version"] = "2020-06-30",
            ["exportArn"] = $"{tableArn}/export/{exportId}",
            ["startTime"] = Format(start),
            ["endTime"] = Format(end),
            ["tableArn"] = tableArn,
            ["tableId"] = tableId,
            ["exportTime"] = Format(start),
            ["manifestFilesS3Key"] = FilesName,
            ["billedSizeBytes"] = files.Sum(static file => file.Bytes),
            ["itemCount"] = files.Sum(static file => file.Items),
            ["outputFormat"] = JsonFormat,
            ["exportType"] = Full,
        };

    /// <summary>Returns the manifests and their checksums in writing order. The last completes the export.</summary>
    public static IEnumerable<(string Name, byte[] Content)> Of(JsonObject summary, List<ExportedFile> files) =>
        [.. WithChecksum(FilesName, files.Select(EntryOf)), .. WithChecksum(SummaryName, [summary])];

    private static JsonObject EntryOf(ExportedFile file) => new()
    {
        ["itemCount"] = file.Items,
        ["md5Checksum"] = file.Checksum,
        ["etag"] = Convert.ToHexStringLower(Convert.FromBase64String(file.Checksum)),
        ["dataFileS3Key"] = file.Key,
    };

    private static (string, byte[])[] WithChecksum(string name, IEnumerable<JsonObject> lines)
    {
        var text = Encoding.UTF8.GetBytes(string.Concat(lines.Select(static line => $"{line.ToJsonString()}\n")));
        var checksum = Encoding.UTF8.GetBytes(ChecksumOf(new MemoryStream(text)));
        return [(Path.ChangeExtension(name, ".md5"), checksum), (name, text)];
    }
}
