namespace Dynamo.Telemetry;

/// <summary>The names of all log events, documented in docs/reference/logs.md.</summary>
public static class EventNames
{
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
