using System.Collections.ObjectModel;

namespace Dynamo.DynamoDb;

/// <summary>The validated parameters of ImportTable.</summary>
internal sealed class ImportRequest
{
    private const string Delimiters = ",;:|\t ";

    public ImportRequest(RequestReader request)
    {
        var format = request.RequiredEnum("InputFormat", ExportManifest.JsonFormat, "ION", "CSV");
        request.Enum("InputCompressionType", "GZIP", "ZSTD", "NONE");
        var csv = request.Structure("InputFormatOptions")?.Structure("Csv");
        var (delimiter, header) = (csv?.String("Delimiter", 1, 1) ?? ",", csv?.Strings("HeaderList", 1, 255));
        var source = request.RequiredStructure("S3BucketSource");
        var creation = request.RequiredStructure("TableCreationParameters");
        request.ThrowIfInvalid();
        Table = TableCreation.Read(creation, out var viewType);
        Source = new S3Parameters(source, "S3KeyPrefix");
        if (format == "ION") throw ApiException.Validation(JsonItemReader.IonError);
        if (viewType is not null) throw ApiException.Validation("Enable the table's stream after the import.");
        if (csv is not null && format != "CSV")
            throw ApiException.Validation("InputFormatOptions.Csv needs the InputFormat CSV.");
        if (!Delimiters.Contains(delimiter, StringComparison.Ordinal))
            throw ApiException.Validation("The Delimiter must be a comma, semicolon, colon, pipe, tab or space.");
        if (header is not null
            && (header.Distinct().Count() < header.Count || Table.Keys.Any(key => !header.Contains(key.Name))))
            throw ApiException.Validation("HeaderList must include the table's keys, and have no name twice.");
        Context = new ReadContext(
            Table.Keys, Table.Attributes, format == "CSV" ? ReadContext.Csv : ReadContext.DynamoDbJson,
            ReadOnlyDictionary<string, string>.Empty, static (_, _) => { })
        {
            Separator = delimiter[0],
            Header = header,
        };
    }

    /// <summary>The definition to create, with a new id.</summary>
    public TableDefinition Table { get; }

    public S3Parameters Source { get; }

    public ReadContext Context { get; }
}
