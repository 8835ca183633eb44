using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.TableFiles;

/// <summary>A table's export in the layout of DynamoDB's full exports to S3.</summary>
/// <remarks>
/// <code>
///   manifest-summary.json   the format and the number of items; written last
///   manifest-files.json     a line for each data file: its S3 key, number of items and Base64 MD5
///   data/*.json.gz          a line for each item: {"Item":{...}}
///   dynamo-table.json       the table's definition, which DynamoDB's own exports lack
/// </code>
/// The manifests' own checksum files are not read: the counts and the data files' checksums expose any damage to them.
/// </remarks>
/// <param name="Files">The data files.</param>
/// <param name="TableName">The name of the exported table; null if the manifest lacks it.</param>
/// <param name="Definition">The table's definition; null if the export lacks it.</param>
internal sealed record ExportDirectory(IReadOnlyList<ItemFile> Files, string? TableName, TableDefinition? Definition)
{
    public const string SummaryName = "manifest-summary.json", FilesName = "manifest-files.json";
    public const string DefinitionName = "dynamo-table.json", DataName = "data", JsonFormat = "DYNAMODB_JSON";

    // A download of a bucket has the export in PREFIX/AWSDynamoDB/ID.
    private const int MaxDepth = 6;

    private static readonly JsonSerializerOptions Strict = new(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>Reads the manifests of the export in or below a directory.</summary>
    /// <exception cref="CommandFailure">There is not exactly one export, or it cannot be imported.</exception>
    public static ExportDirectory Open(string directory)
    {
        directory = Locate(directory);
        var path = Path.Combine(directory, SummaryName);
        var summary = ReadManifest<Summary>(path) is [var only] ? only : throw Invalid(path, "It must be one object.");
        if (summary.ExportType is not (null or "FULL_EXPORT")) throw Invalid(path, ItemFile.IncrementalError);
        if (summary.OutputFormat == "ION") throw Invalid(path, ItemFile.IonError);
        if (summary.OutputFormat != JsonFormat) throw Invalid(path, $"Its outputFormat must be {JsonFormat}.");

        // The keys are those of the S3 bucket, which a download may have left out in part.
        var files = ReadManifest<DataFile>(Path.Combine(directory, FilesName)).ConvertAll(file =>
            new ItemFile(Path.Combine(directory, DataName, Path.GetFileName(file.DataFileS3Key)))
            {
                ExpectedItems = file.ItemCount,
                Checksum = file.Md5Checksum,
            });
        if (files.Sum(static file => file.ExpectedItems) is var listed && listed != summary.ItemCount)
            throw Invalid(path, $"Its itemCount is {summary.ItemCount}, but {FilesName} adds up to {listed}.");
        return new ExportDirectory(
            files, RequestReader.TableOfArn(summary.TableArn ?? ""),
            ReadDefinition(Path.Combine(directory, DefinitionName)));
    }

    /// <summary>Returns the Base64 MD5 of a stream.</summary>
    public static string ChecksumOf(Stream stream) =>
#pragma warning disable CA5351 // The format prescribes MD5, which only detects damaged files.
        Convert.ToBase64String(MD5.HashData(stream));
#pragma warning restore CA5351

    /// <summary>Returns the error for a data file that is missing or damaged, otherwise null.</summary>
    public static string? Check(ItemFile file)
    {
        if (!File.Exists(file.Path)) return $"The file is missing, although {FilesName} lists it. Download it again.";
        if (file.Checksum is null) return null;
        using var stream = File.OpenRead(file.Path);
        return ChecksumOf(stream) == file.Checksum ? null
            : $"The file does not match its md5Checksum in {FilesName}. Download it again.";
    }

    private static string Locate(string directory)
    {
        if (File.Exists(Path.Combine(directory, ExportWriter.MarkerName)))
            throw Invalid(directory, "The export is unfinished. Run 'dynamo export' again.");
        if (File.Exists(Path.Combine(directory, SummaryName))) return directory;
        var below = new EnumerationOptions { RecurseSubdirectories = true, MaxRecursionDepth = MaxDepth };
        return Directory.EnumerateFiles(directory, SummaryName, below).Select(Path.GetDirectoryName)
            .Order(StringComparer.Ordinal).ToList() switch
        {
            [var only] => Locate(only!),
            [] => throw Invalid(
                directory,
                $"It contains no {SummaryName}. Download the whole export, or name the data files themselves."),
            var several => throw Invalid(
                directory, $"It contains several exports. Name one: {string.Join(", ", several)}"),
        };
    }

    private static List<T> ReadManifest<T>(string path)
    {
        if (!File.Exists(path)) throw Invalid(path, "The file is missing. Download the whole export.");
        try
        {
            var reader = new Utf8JsonReader(ReadUtf8(path), new JsonReaderOptions { AllowMultipleValues = true });
            var values = new List<T>();
            while (reader.Read())
                values.Add(JsonSerializer.Deserialize<T>(ref reader, Strict) ?? throw new JsonException());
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
        Encoding.UTF8.GetBytes(Commands.Files.Trim(Commands.Files.ReadText(new FileInfo(path))));

    private static CommandFailure Invalid(string path, string reason) =>
        new(ExitCode.Failure, TerminalText.Escape($"{path}: {reason}"));

    private sealed record Summary(
        long ItemCount, string OutputFormat, string? ExportType = null, string? TableArn = null);

    private sealed record DataFile(long ItemCount, string DataFileS3Key, string? Md5Checksum = null);
}
