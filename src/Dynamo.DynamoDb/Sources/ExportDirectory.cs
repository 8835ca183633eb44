using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using static Dynamo.DynamoDb.ExportManifest;
using static Dynamo.DynamoDb.SourceException;

namespace Dynamo.DynamoDb;

/// <summary>A table's export in the layout of DynamoDB's exports to S3.</summary>
/// <remarks>
/// <code>
///   manifest-summary.json   the format and the number of items; written last
///   manifest-files.json     a line for each data file: its S3 key, number of items and Base64 MD5
///   data/*.json.gz          a line for each item: {"Item":{...}}
///   dynamo-table.json       the table's definition, which DynamoDB's own exports lack
/// </code>
/// An incremental export has changes instead of items, in a directory <c>data</c> beside its own.
/// The manifests' own checksum files are not read: the counts and the data files' checksums expose any damage to them.
/// </remarks>
/// <param name="Files">The data files.</param>
/// <param name="TableName">The name of the exported table; null if the manifest lacks it.</param>
/// <param name="Definition">The table's definition; null if the export lacks it.</param>
internal sealed record ExportDirectory(IReadOnlyList<ItemFile> Files, string? TableName, TableDefinition? Definition)
{
    /// <summary>The files that mark a directory as an export, which may be unfinished.</summary>
    public static readonly string[] Markers = [SummaryName, FilesName, StartedName, UnfinishedName];

    private static readonly char[] Padding = [.. Enumerable.Range(0, ' ' + 1).Select(static c => (char)c), '\uFEFF'];

    /// <summary>The export's directory.</summary>
    public string Location { get; private init; } = "";

    /// <summary>The id of the exported table; null if the manifest lacks it.</summary>
    public string? TableId { get; private init; }

    /// <summary>The start of an incremental export's period; null for a full export.</summary>
    public DateTimeOffset? From { get; private init; }

    /// <summary>The time of the exported state; null if a full export's manifest lacks it.</summary>
    public DateTimeOffset? Until { get; private init; }

    /// <summary>Whether each change includes the item that it replaced.</summary>
    public bool HasOldImages { get; private init; }

    /// <summary>The expressions that have selected its items and attributes; null for none.</summary>
    public JsonNode? Filter { get; private init; }

    /// <summary>Reads the manifests of the export in a directory.</summary>
    /// <exception cref="SourceException">It cannot be imported.</exception>
    public static ExportDirectory Open(string directory)
    {
        if (File.Exists(Path.Combine(directory, UnfinishedName)))
            throw Invalid(directory, "The export is unfinished. Run 'dynamo export' again.");
        var path = Path.Combine(directory, SummaryName);
        if (!File.Exists(path))
        {
            throw Invalid(
                directory,
                $"The export has no {SummaryName}, so it is still running, has failed or was downloaded in part. "
                + "Download it when it is complete, or remove its directory. Nothing was imported.");
        }

        var summary = ReadManifest<Summary>(path) is [var only] ? only : throw Invalid(path, "It must be one object.");
        var isIncremental = summary.ExportType == Incremental;
        if (!isIncremental && summary.ExportType is not (null or Full))
            throw Invalid(path, "Its exportType must be FULL_EXPORT or INCREMENTAL_EXPORT.");
        if (isIncremental && !(summary.ExportFromTime < summary.ExportToTime))
            throw Invalid(path, "An incremental export needs an exportFromTime and a later exportToTime.");
        if (summary.OutputFormat == "ION") throw Invalid(path, JsonItemReader.IonError);
        if (summary.OutputFormat != JsonFormat) throw Invalid(path, $"Its outputFormat must be {JsonFormat}.");

        // The keys are those of the S3 bucket, which a download may have left out in part.
        var data = Path.Combine(directory, DataName);
        if (isIncremental && !Directory.Exists(data)) data = Path.GetFullPath(Path.Combine(directory, "..", DataName));
        var files = ReadManifest<DataFile>(Path.Combine(directory, FilesName)).ConvertAll(file =>
            new ItemFile(Path.Combine(data, Path.GetFileName(file.DataFileS3Key)))
            {
                ExpectedItems = file.ItemCount,
                Checksum = file.Md5Checksum,
                ChangesUntil = isIncremental ? summary.ExportToTime : null,
            });
        if (files.Sum(static file => file.ExpectedItems) is var listed && listed != summary.ItemCount)
            throw Invalid(path, $"Its itemCount is {summary.ItemCount}, but {FilesName} adds up to {listed}.");
        return new ExportDirectory(
            files, RequestReader.TableOfArn(summary.TableArn ?? ""),
            ReadDefinition(Path.Combine(directory, DefinitionName)))
        {
            Location = directory,
            Filter = summary.FilterSpecification,
            TableId = summary.TableId,
            From = isIncremental ? summary.ExportFromTime : null,
            Until = isIncremental ? summary.ExportToTime : summary.ExportTime,
            HasOldImages = summary.OutputView == "NEW_AND_OLD_IMAGES",
        };
    }

    /// <summary>Returns the error for a data file that is missing or damaged, otherwise null.</summary>
    public static string? Check(ItemFile file)
    {
        if (!File.Exists(file.Path)) return $"The file is missing, although {FilesName} lists it. Download it again.";
        if (file.Checksum is null) return null;
        using var stream = File.OpenRead(file.Path);
        return ChecksumOf(stream) == file.Checksum ? null
            : $"The file does not match its md5Checksum in {FilesName}. Download it again.";
    }

    /// <summary>Reads the JSON values in a small file.</summary>
    /// <exception cref="SourceException">It is missing or invalid.</exception>
    public static List<T> ReadManifest<T>(string path)
    {
        if (!File.Exists(path)) throw Invalid(path, "The file is missing. Download the whole export.");
        try
        {
            var reader = new Utf8JsonReader(ReadUtf8(path), new JsonReaderOptions { AllowMultipleValues = true });
            var (values, type) = (new List<T>(), ManifestJsonContext.Default.GetTypeInfo(typeof(T))!);
            while (reader.Read())
                values.Add(JsonSerializer.Deserialize(ref reader, type) is T value ? value : throw new JsonException());
            return values;
        }
        catch (JsonException error)
        {
            throw Invalid(path, $"This is not a manifest of an export. {error.Message}");
        }
    }

    private static TableDefinition? ReadDefinition(string path)
    {
        try
        {
            return File.Exists(path) ? TableCodec.Decode(new Value { Body = ReadUtf8(path) }) : null;
        }
        catch (ApiException error)
        {
            throw Invalid(path, error.Message);
        }
    }

    private static byte[] ReadUtf8(string path) =>
        Encoding.UTF8.GetBytes(Platform.SavedText.Decode(File.ReadAllBytes(path)).Trim(Padding));

    internal sealed record Summary(
        long ItemCount, string OutputFormat, string? ExportType = null, string? TableArn = null, string? TableId = null,
        DateTimeOffset? ExportTime = null, DateTimeOffset? ExportFromTime = null, DateTimeOffset? ExportToTime = null,
        string? OutputView = null, JsonNode? FilterSpecification = null);

    internal sealed record DataFile(long ItemCount, string DataFileS3Key, string? Md5Checksum = null);
}
