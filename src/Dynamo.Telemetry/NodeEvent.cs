using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Dynamo.Telemetry;

/// <summary>A structured log event of a node.</summary>
/// <param name="Level">The severity.</param>
/// <param name="Name">A name from <see cref="EventNames"/>; it is stable even if the message changes.</param>
/// <param name="Source">The component, such as "dynamo.ring" or "dynamo.store".</param>
/// <param name="Sentence">The human-readable message.</param>
/// <param name="Fields">Structured fields: snake_case names, and values with a meaningful string form.</param>
public sealed record NodeEvent(
    EventLevel Level, string Name, string Source, string Sentence, params (string Name, object Value)[] Fields)
{
    /// <inheritdoc/>
    public override string ToString() => Sentence;
}

/// <summary>The severity of an event.</summary>
public enum EventLevel
{
    /// <summary>Detail for developers.</summary>
    Debug,

    /// <summary>Normal operation that is useful in an investigation.</summary>
    Info,

    /// <summary>A problem that an operator should look at the same day.</summary>
    Warning,

    /// <summary>A failure.</summary>
    Error,
}

/// <summary>The format of log lines.</summary>
public enum LogFormat
{
    /// <summary>The message followed by <c>name=value</c> fields.</summary>
    Text,

    /// <summary>One JSON object per line.</summary>
    Json,
}

/// <summary>The names of all log events, documented in docs/reference/logs.md.</summary>
public static class EventNames
{
    /// <summary>All event names.</summary>
    public static IEnumerable<string> All =>
        typeof(EventNames).GetFields().Where(static f => f.IsLiteral).Select(static f => (string)f.GetRawConstantValue()!);

    public const string NodeStarted = "node_started";
    public const string NodeStopped = "node_stopped";
    public const string NodeReachable = "node_reachable";
    public const string NodeUnreachable = "node_unreachable";
    public const string ClockOff = "clock_off";
    public const string ClockRight = "clock_right";
    public const string NodeMoved = "node_moved";
    public const string StoreFailed = "store_failed";
    public const string StoreRecovered = "store_recovered";
    public const string StoreEngineChanged = "store_engine_changed";
    public const string HintsRefused = "hints_refused";
    public const string RecordDamaged = "record_damaged";
    public const string RecordMended = "record_mended";
    public const string IndexMended = "index_mended";
    public const string ManySiblings = "many_siblings";
    public const string RequestsRejected = "requests_rejected";
    public const string ChangeCommitted = "change_committed";
    public const string ChangeSettled = "change_settled";
    public const string FormatBegun = "format_begun";
    public const string NotLetIn = "not_let_in";
    public const string TransfersDone = "transfers_done";
    public const string RepairEnded = "repair_ended";
    public const string StartsOver = "starts_over";
    public const string IslandDetected = "island_detected";
    public const string LinkRenewed = "link_renewed";
    public const string LinkDetour = "link_detour";
    public const string LinkNotMade = "link_not_made";
    public const string LinkedClusterAway = "linked_cluster_away";
    public const string LinkedClusterBack = "linked_cluster_back";
    public const string InputRefused = "input_refused";
    public const string NotListenedTo = "not_listened_to";
    public const string NotAccepted = "not_accepted";
    public const string ConnectionsRefused = "connections_refused";
    public const string WrongAddress = "wrong_address";
    public const string Exposed = "exposed";
    public const string SecretTaken = "secret_taken";
    public const string SecretRefused = "secret_refused";
    public const string TokenFileWarning = "token_file_warning";
    public const string RehearsalFailed = "rehearsal_failed";
    public const string HttpFault = "http_fault";
    public const string Fault = "fault";
    public const string Akka = "akka";
}

/// <summary>Formats events as log lines.</summary>
/// <remarks>
/// <code>
///   2026-11-20T07:40:09.123Z WARN  dynamo.ring: node3 is unreachable. event=node_unreachable node=node1 peer=node3
///   {"time":"2026-11-20T07:40:09.123Z","level":"warning","event":"node_unreachable","source":"dynamo.ring", ... }
/// </code>
/// An event is always a single line: line breaks are escaped.
/// </remarks>
public static class EventText
{
    // Logs are not embedded in HTML, so relaxed escaping is safe and keeps quotes and non-ASCII text readable.
    private static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly SearchValues<char> Ambiguous = SearchValues.Create(" \"=\r\n\t");

    /// <summary>Formats an event as one line, without a line terminator.</summary>
    public static string Line(LogFormat format, DateTime at, NodeEvent said) =>
        format == LogFormat.Json ? Json(at, said) : Text(at, said);

    private static string Text(DateTime at, NodeEvent said)
    {
        var line = new StringBuilder(160).Append(Timestamp(at)).Append(' ').Append(Level(said.Level)).Append(' ')
            .Append(said.Source).Append(": ");
        AppendOnOneLine(line, said.Sentence);
        line.Append(" event=").Append(said.Name);
        foreach (var (name, value) in said.Fields)
        {
            line.Append(' ').Append(name).Append('=');
            AppendValue(line, Value(value));
        }

        return line.ToString();
    }

    private static string Json(DateTime at, NodeEvent said)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, Plain))
        {
            json.WriteStartObject();
            json.WriteString("time", Timestamp(at));
            json.WriteString("level", said.Level switch { EventLevel.Error => "error", EventLevel.Warning => "warning", EventLevel.Info => "info", _ => "debug" });
            json.WriteString("event", said.Name);
            json.WriteString("source", said.Source);
            json.WriteString("message", said.Sentence);
            foreach (var (name, value) in said.Fields) Write(json, name, value);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.GetBuffer(), 0, (int)bytes.Length);
    }

    private static void Write(Utf8JsonWriter json, string name, object value)
    {
        switch (value)
        {
            case bool flag:
                json.WriteBoolean(name, flag);
                break;
            case int or long:
                json.WriteNumber(name, Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            default:
                json.WriteString(name, Value(value));
                break;
        }
    }

    private static string Timestamp(DateTime at) => at.ToUniversalTime().ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);

    private static string Level(EventLevel level) => level switch
    {
        EventLevel.Error => "ERROR",
        EventLevel.Warning => "WARN ",
        EventLevel.Info => "INFO ",
        _ => "DEBUG",
    };

    private static string Value(object value) => value switch
    {
        bool flag => flag ? "true" : "false",
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
        _ => value.ToString() ?? "",
    };

    // Quotes a value that is empty or contains whitespace, '"' or '=', so that its end is unambiguous.
    private static void AppendValue(StringBuilder line, string value)
    {
        if (value.Length > 0 && !value.AsSpan().ContainsAny(Ambiguous))
        {
            AppendOnOneLine(line, value);
            return;
        }

        line.Append('"');
        AppendOnOneLine(line, value.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal));
        line.Append('"');
    }

    private static void AppendOnOneLine(StringBuilder line, string text)
    {
        foreach (var character in text)
        {
            if (character == '\n') line.Append("\\n");
            else if (!char.IsControl(character)) line.Append(character);
        }
    }
}
