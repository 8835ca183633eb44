using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Dynamo.Cli.Copy.Tables;
using Dynamo.Core;
using Dynamo.DynamoDb;

namespace Dynamo.Cli.TableFiles;

/// <summary>An item of a file, or the error in its place.</summary>
internal sealed record ItemLine(ItemFile File, long Line, Item? Item, string Error = "")
{
    /// <summary>The file and the line, for messages.</summary>
    public string Place => $"{TerminalText.Escape(File.Path)}:{Line}";
}

/// <summary>A file of items in DynamoDB JSON: a data file of an export, JSON lines, or the output of a Scan.</summary>
/// <param name="path">The path as the user gave it.</param>
internal sealed class ItemFile(string path)
{
    public const string IonError = "Amazon Ion is not supported. Export the table in the format DYNAMODB_JSON.";

    public const string IncrementalError =
        "Incremental exports are not supported. Import a full export, and then use 'dynamo copy' for later changes.";

    public string Path => path;

    /// <summary>The number of items that a manifest lists; null for a file without one.</summary>
    public long? ExpectedItems { get; init; }

    /// <summary>The Base64 MD5 that a manifest lists; null for none.</summary>
    public string? Checksum { get; init; }

    /// <summary>Whether the last Scan that was read from the file stops before the end of its table.</summary>
    public bool IsPartialScan { get; private set; }

    /// <summary>Passes each item or error to a handler, in order.</summary>
    public async Task Read(Func<ItemLine, ValueTask> handle, CancellationToken cancel)
    {
        JsonSplitter? splitter = null;
        try
        {
            await using var text = await TextFile.Open(path, cancel);
            splitter = new JsonSplitter(text);
            foreach (var part in splitter.Parts())
                if (Parse(part) is { } line) await handle(line);
        }
        catch (Exception error) when (error is InvalidDataException or DecoderFallbackException)
        {
            var reason = error.Source == "System.IO.Compression"
                ? "The gzip data is damaged or incomplete."
                : error.Message;
            await handle(new ItemLine(this, splitter?.Line ?? 1, null, $"{reason} The rest of the file was not read."));
        }
    }

    // An item's only attribute could be named Item too, but its value would then be a string.
    private static JsonElement Unwrap(JsonElement json) =>
        json.GetPropertyCount() == 1 && json.TryGetProperty("Item", out var item)
        && item.ValueKind == JsonValueKind.Object
        && item.EnumerateObject().Any(static attribute => attribute.Value.ValueKind == JsonValueKind.Object)
            ? item
            : json;

    private static string Explain(JsonElement json, ApiException error)
    {
        if (json.TryGetProperty("Keys", out _) && json.TryGetProperty("Metadata", out _)) return IncrementalError;
        foreach (var attribute in json.EnumerateObject())
        {
            try
            {
                new ValueReader(int.MaxValue, "").Read(attribute.Value);
            }
            catch (ApiException invalid)
            {
                return attribute.Value.ValueKind == JsonValueKind.Object
                    ? $"The attribute '{attribute.Name}' is invalid: {invalid.Message}"
                    : $$"""The attribute '{{attribute.Name}}' has no type, as in DynamoDB JSON's {"S":"a"}.""";
            }
        }

        return error.Message;
    }

    private ItemLine? Parse(JsonPart part)
    {
        var bytes = part.Json.Span;
        if (bytes.StartsWith("$ion"u8) || bytes.StartsWith("{Item:"u8)) return Failed(IonError);
        if (bytes[0] != '{') return Failed("The line is not a JSON object.");
        if (!Utf8.IsValid(bytes)) return Failed("The text is not valid UTF-8. Convert the file to that encoding.");
        try
        {
            using var document = JsonDocument.Parse(part.Json, SdkItems.ParseOptions);
            var root = document.RootElement;
            if (part.Kind != JsonPartKind.ScanResponse) return ReadItem(Unwrap(root));
            var next = JsonInput.Member(root, "LastEvaluatedKey") ?? JsonInput.Member(root, "NextToken");
            IsPartialScan = next is not null;
            return null;
        }
        catch (JsonException error)
        {
            var reason = error.Message.Split(" LineNumber:")[0];
            var failed = Failed($"This is not valid JSON: {reason[..Math.Min(reason.Length, 200)]}");

            // The error in a line that is cut short is found after its end.
            var lines = bytes.TrimEnd("\r\n \t"u8).Count((byte)'\n');
            return failed with { Line = part.Line + Math.Min(error.LineNumber ?? 0, lines) };
        }
        catch (InvalidOperationException)
        {
            return Failed("A string contains an unpaired surrogate.");
        }

        ItemLine ReadItem(JsonElement json)
        {
            try
            {
                var item = Item.Read(json);
                return item.Size > Item.MaxSize ? Failed(Item.TooLargeMessage) : new ItemLine(this, part.Line, item);
            }
            catch (ApiException invalid)
            {
                return Failed(Explain(json, invalid));
            }
        }

        ItemLine Failed(string error) => new(this, part.Line, null, TerminalText.Escape(error));
    }
}
