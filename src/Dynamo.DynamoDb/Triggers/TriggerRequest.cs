using Dynamo.Platform;
using Dynamo.Telemetry;

namespace Dynamo.DynamoDb;

/// <summary>Reads and checks the settings in CreateTrigger and UpdateTrigger.</summary>
internal static class TriggerRequest
{
    /// <summary>Returns the previous options, or for null the defaults, with those that the request has.</summary>
    public static async Task<TriggerOptions> ReadOptions(ApiCall call, string table, TriggerOptions? previous)
    {
        var (request, old) = (call.Request, previous ?? new TriggerOptions(""));
        var attempts = request.Integer("MaxAttempts", 0, 10_000) ?? old.MaxAttempts;
        var letters = request.Has("DeadLetterTable") ? request.TableName("DeadLetterTable", Right.Write) : null;
        var options = new TriggerOptions(previous is null || request.Has("Url") ? ReadUrl(call) : old.Url)
        {
            BatchSize = request.Integer("BatchSize", 1, 1000) ?? old.BatchSize,
            TimeoutSeconds = request.Integer("TimeoutSeconds", 1, 900) ?? old.TimeoutSeconds,
            Concurrency = request.Integer("Concurrency", min: 1) ?? old.Concurrency,
            Events = ParseEvents(request.String("Events") ?? old.Events),
            MaxAttempts = attempts,
            DeadLetterTable = letters ?? (attempts > 0 ? old.DeadLetterTable : null),
        };
        request.ThrowIfInvalid();
        if (attempts > 0 != options.DeadLetterTable is not null)
            throw ApiException.Validation("A maximum number of attempts and a dead-letter table require each other.");
        if (letters == table) throw ApiException.Validation($"{table} cannot be its own dead-letter table.");
        if (letters is not null) await DeadLetters.RequireTable(call.Catalog, letters);
        return options;
    }

    // A malformed URL is not quoted, because it may have a password.
    private static string ReadUrl(ApiCall call)
    {
        var url = TriggerTarget.ParseUrl(call.Request.String("Url"))
            ?? throw ApiException.Validation($"A trigger needs {TriggerTarget.UrlRule}.");
        return call.Service.TriggerSender!.WhyForbidden(url) is { } reason
            ? throw ApiException.Validation(reason)
            : url.AbsoluteUri;
    }

    private static string ParseEvents(string list)
    {
        var (names, all) = (list.Split(',', StringSplitOptions.TrimEntries), TriggerOptions.AllEvents.Split(','));
        return names.Except(all).FirstOrDefault() is { } unknown
            ? throw ApiException.Validation($"The event '{unknown}' is not one of {TriggerOptions.AllEvents}.")
            : string.Join(',', all.Intersect(names));
    }
}
