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

    /// <summary>Builds the update that creates a set or map with this content. Returns "" or an error.</summary>
    public static string Read(JsonNode found, out DataUpdate whole)
    {
        whole = null!;
        var type = (string?)found["type"];
        if (!DataKinds.TryParse(type, out var kind)) return $"The data type {type} is not supported.";
        if (kind == DataKind.HyperLogLog)
            return $"Riak exposes only the estimate of a HyperLogLog ({found["value"]}). Add its elements again.";
        whole = new DataUpdate(kind);
        return Fill(whole, whole.Root, found["value"]);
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

    private static string Fill(DataUpdate to, DataPath path, JsonNode? value)
    {
        switch (value)
        {
            case JsonObject { Count: 0 } or JsonArray { Count: 0 }:
                to.Create(path);
                return "";
            case JsonObject fields when path.Kind == DataKind.Map:
                foreach (var (name, field) in fields)
                {
                    if (!DataOperationParser.TryField(path, name, out var fieldPath)) return $"{name} is not a valid field name.";
                    if (Fill(to, fieldPath, field) is { Length: > 0 } error) return error;
                }

                return "";
            case JsonArray elements when path.Kind is DataKind.Set or DataKind.GrowOnlySet:
                foreach (var element in elements) to.Add(path, Bytes(element));
                return "";
            case JsonValue number when path.Kind == DataKind.Counter:
                if (!number.TryGetValue(out long count)) return CounterOutOfRange;
                to.Increment(path, count);
                return "";
            case JsonValue text when path.Kind == DataKind.Register && text.GetValueKind() == JsonValueKind.String:
                to.Assign(path, Bytes(text));
                return "";
            case JsonValue flag when path.Kind == DataKind.Flag && flag.TryGetValue(out bool isOn):
                to.Switch(path, isOn);
                return "";
            default:
                return $"Riak returned an unexpected value for {path}: {value?.ToJsonString()}.";
        }
    }

    private static byte[] Bytes(JsonNode? text) => Encoding.UTF8.GetBytes(text?.GetValue<string>() ?? "");
}
