using System.Text.Json;

namespace Dynamo.Simulation.Tables;

/// <summary>The response to a call of the DynamoDB API.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Error">The error type, or null for a success.</param>
/// <param name="Body">The JSON body.</param>
internal sealed record ApiResponse(int Status, string? Error, JsonElement Body)
{
    public const string NotFound = "ResourceNotFoundException", Invalid = "ValidationException";

    public static ApiResponse ConnectionRefused { get; } = new(503, "ConnectionRefused", default);

    public static ApiResponse ConnectionLost { get; } = new(500, "ConnectionLost", default);

    public bool IsOk => Error is null;

    /// <summary>Whether a write may or may not take effect.</summary>
    public bool IsUnknown => Status == 500;

    /// <summary>Whether a fault or contention explains the error, so that a retry can succeed.</summary>
    public bool IsTransient => Status >= 500
        || Error is "ThrottlingException" or "TransactionConflictException" or "TransactionInProgressException";

    public override string ToString() => $"{Error ?? "ok"} {Body}";
}

/// <summary>Reads nested members of a response.</summary>
internal static class JsonPaths
{
    public static JsonElement? Find(this JsonElement json, params ReadOnlySpan<string> path)
    {
        foreach (var name in path)
            if (json.ValueKind != JsonValueKind.Object || !json.TryGetProperty(name, out json)) return null;
        return json;
    }

    public static string? Text(this JsonElement json, params ReadOnlySpan<string> path) => json.Find(path)?.GetString();

    public static List<JsonElement> List(this JsonElement json, params ReadOnlySpan<string> path) =>
        json.Find(path) is { } array ? [.. array.EnumerateArray()] : [];

    /// <summary>Returns a timestamp as virtual microseconds, or null if it is missing.</summary>
    public static long? Time(this JsonElement json, params ReadOnlySpan<string> path) =>
        (long?)(json.Find(path)?.GetDecimal() * Second) - Epoch;
}
