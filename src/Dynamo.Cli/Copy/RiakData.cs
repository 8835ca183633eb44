using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Dynamo.Core;
using Dynamo.Http;

namespace Dynamo.Cli.Copy;

/// <summary>Decodes Riak's JSON representation of data types.</summary>
internal static class RiakData
{
    /// <summary>The error for a counter that cannot be represented.</summary>
    public const string CounterOutOfRange = "A counter is not an integer that fits in 64 bits.";

    /// <summary>Builds the update that creates a set or map with this content.</summary>
    public static DynamoError? Read(JsonNode document, out DataUpdate update)
    {
        update = null!;
        var type = (string?)document["type"];
        if (!DataKinds.TryParse(type, out var kind))
            return new(ErrorCode.Unsupported, $"The data type {type} is not supported.");
        if (kind == DataKind.HyperLogLog)
            return new(ErrorCode.Unsupported,
                $"Riak exposes only the estimate of a HyperLogLog ({document["value"]}). Add its elements again.");
        update = new DataUpdate(kind);
        return Fill(update, update.Root, document["value"]);
    }

    /// <summary>Attempts to convert a counter's value to a counter entry.</summary>
    public static bool TryEntry(JsonNode? value, out CounterEntry entry)
    {
        entry = default;
        if (!Int128.TryParse(value?.ToJsonString(), CultureInfo.InvariantCulture, out var number)
            || Int128.Abs(number) > ulong.MaxValue) return false;
        entry = number < 0 ? new CounterEntry(0, (ulong)-number) : new CounterEntry((ulong)number, 0);
        return true;
    }

    private static DynamoError? Fill(DataUpdate to, DataPath path, JsonNode? value)
    {
        switch (value)
        {
            case JsonObject { Count: 0 } or JsonArray { Count: 0 }:
                to.Create(path);
                return null;
            case JsonObject fields when path.Kind == DataKind.Map:
                foreach (var (name, field) in fields)
                {
                    if (!DataOperationParser.TryField(path, name, out var fieldPath))
                        return DynamoError.Invalid($"{name} is not a valid field name.");
                    if (Fill(to, fieldPath, field) is { } error) return error;
                }

                return null;
            case JsonArray elements when path.Kind is DataKind.Set or DataKind.GrowOnlySet:
                foreach (var element in elements) to.Add(path, Bytes(element));
                return null;
            case JsonValue number when path.Kind == DataKind.Counter:
                if (!number.TryGetValue(out long count)) return new(ErrorCode.LimitExceeded, CounterOutOfRange);
                to.Increment(path, count);
                return null;
            case JsonValue text when path.Kind == DataKind.Register && text.GetValueKind() == JsonValueKind.String:
                to.Assign(path, Bytes(text));
                return null;
            case JsonValue flag when path.Kind == DataKind.Flag && flag.TryGetValue(out bool isOn):
                to.Switch(path, isOn);
                return null;
            default:
                return DynamoError.Invalid($"Riak returned an unexpected value for {path}: {value?.ToJsonString()}.");
        }
    }

    private static byte[] Bytes(JsonNode? text) => Encoding.UTF8.GetBytes(text?.GetValue<string>() ?? "");
}
