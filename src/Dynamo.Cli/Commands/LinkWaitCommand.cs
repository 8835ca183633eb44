using System.CommandLine;
using Dynamo.Cli.Http;

namespace Dynamo.Cli.Commands;

/// <summary><c>dynamo link wait</c>: verifies that the remote cluster has every write acknowledged so far.</summary>
/// <remarks>Each node runs a barrier, which completes once the writes that the node held at its start are replicated.</remarks>
internal static class LinkWaitCommand
{
    private const string Summary = "Wait until the remote cluster has every write that this cluster has acknowledged.";

    private const string Details = """
        Use it for a planned switch-over: stop the writers, run this command, and move the clients when it exits with 0.

        Every node delivers its hints, compares all of its replicas with the remote cluster, and sends what is missing.
        All nodes of both clusters must be up, and no membership change may be in progress. Writes acknowledged after
        the command started are not covered. To check the other direction, run the command against the remote cluster.

        DynamoDB tables, consistent bucket types and buckets with replicate=false are not replicated, and the command
        lists them. If there are tables or consistent types, it fails unless you pass --allow-unreplicated.
        It then also waits for the replicas of global tables, like 'dynamo replica wait', and names their regions.

        Examples:
          dynamo link wait
          dynamo link wait --timeout 60 --json

        Exit codes:
          0  verified: the remote cluster has every write acknowledged before the start, except to the listed data
          1  not verified within the timeout, or tables or consistent types would stay behind
          3  no node responded at the address
        """;

    private const int DefaultTimeoutSeconds = 300, MaxTimeoutSeconds = 86_400;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    public static Command Create(Session session)
    {
        var timeout = WaitCommand.TimeoutOption(DefaultTimeoutSeconds);
        var allow = Flag("--allow-unreplicated", "Succeed although tables or consistent bucket types stay behind.");
        var command = new DocumentedCommand("wait", Summary, Details) { timeout, allow };
        return session.Bind(command, async (parse, node, cancel) =>
        {
            var seconds = parse.GetValue(timeout);
            if (seconds is < 1 or > MaxTimeoutSeconds)
                throw UsageError($"--timeout must be 1 to {MaxTimeoutSeconds}, not {seconds}.");
            var began = Time.GetTimestamp();
            using var local = new LinkedClusterClient(node, session.Access(parse));
            var cluster = await local.Query(cancel);
            var link = cluster.Link ?? throw Failure(
                $"The cluster {cluster.Name} is not linked. See 'dynamo link add --help'.");
            var unreplicated = await local.ReadUnreplicated(cancel);
            var progress = new WaitProgress(session.Terminal.Error);
            var pending = IsBlocked() && unreplicated.Error is null
                ? []
                : await Wait(local, TimeSpan.FromSeconds(seconds), progress, cancel);
            // The nodes that store the catalog may have returned during the wait.
            if (unreplicated.Error is not null && pending.Count == 0)
                unreplicated = await local.ReadUnreplicated(cancel);
            var terminal = session.Terminal;
            var left = TimeSpan.FromSeconds(seconds) - Time.GetElapsedTime(began);
            var global = IsBlocked() ? []
                : await new ReplicaClient(node).Wait(unreplicated.GlobalTables, left, progress, cancel);
            pending.AddRange(global.SelectMany(static table =>
                table.Pending.Select(reason => new PendingNode($"table {table.Table}", reason))));
            var isVerified = pending.Count == 0 && !IsBlocked();
            if (session.WantsJson(parse))
            {
                terminal.Json(new
                {
                    Cluster = cluster.Name,
                    Link = link.Name,
                    Verified = isVerified,
                    Pending = pending,
                    Unreplicated = unreplicated,
                });
            }
            else if (isVerified)
            {
                var end = unreplicated.Lines().Any() ? ", except those to:" : ".";
                terminal.Text.WriteLine(
                    $"{link.Name} has every write that {cluster.Name} acknowledged before this check{end}");
                foreach (var line in unreplicated.Lines()) terminal.Text.WriteLine(line);
                ReplicaCommand.Print(terminal, global);
            }
            else if (pending.Count == 0)
            {
                unreplicated.Print(terminal.Error, cluster.Name);
                terminal.Error.WriteLine(
                    $"Not verified: a link replicates no tables or consistent types. Move those that {link.Name} needs "
                    + "with 'dynamo copy', or give tables a replica there, then repeat this command with "
                    + "--allow-unreplicated.");
            }
            else
            {
                terminal.Error.WriteLine($"Not verified after {seconds} s: {link.Name} may lack acknowledged writes.");
                foreach (var (name, reason) in pending) terminal.Error.WriteLine($"! {name}: {reason}");
                unreplicated.Print(terminal.Error, cluster.Name);
            }

            return isVerified ? ExitCode.Success : ExitCode.Failure;

            bool IsBlocked() => unreplicated.BlocksSwitchOver() && !parse.GetValue(allow);
        });
    }

    // Returns the nodes that have not confirmed. A write may exist only as a hint, which no barrier covers, so the
    // barriers start only after every node has reported that it has no hints. If any barrier is lost, all start again.
    private static async Task<List<PendingNode>> Wait(
        LinkedClusterClient local, TimeSpan timeout, WaitProgress progress, CancellationToken cancel)
    {
        var began = Time.GetTimestamp();
        List<string> started = [];
        while (true)
        {
            var nodes = await local.Barriers(HttpMethod.Get, cancel);
            if (!Running(nodes).SequenceEqual(started) || started.Count != nodes.Count) started = [];
            if (started.Count == 0 && nodes.TrueForAll(static node => node.Barrier is { Problem: null, Hints: 0 }))
            {
                var drained = nodes.ConvertAll(static node => node.Name);
                nodes = await local.Barriers(HttpMethod.Post, cancel);
                if (nodes.Count == drained.Count && Running(nodes).SequenceEqual(drained)) started = drained;
            }

            var isStarted = started.Count > 0;
            if (isStarted && nodes.TrueForAll(static node => node.Barrier!.IsComplete)) return [];
            if (Time.GetElapsedTime(began) >= timeout) return Pending(nodes, isStarted);
            progress.Report(string.Join(' ', Pending(nodes, isStarted).Select(n => $"{n.Node}: {n.Reason}")));
            await Task.Delay(PollInterval, Time, cancel);
        }

        static IEnumerable<string> Running(List<NodeBarrier> nodes) =>
            nodes.Where(static node => node.Barrier is { IsStarted: true }).Select(static node => node.Name);
    }

    private static List<PendingNode> Pending(List<NodeBarrier> nodes, bool isStarted) => nodes
        .Where(node => !isStarted || !node.Barrier!.IsComplete)
        .Select(node => new PendingNode(node.Name, node.Barrier switch
        {
            null => node.Error!,
            { Problem: { } problem } => problem,
            { } barrier when isStarted =>
                $"{barrier.PartitionsToCompare} partitions are left to compare and {barrier.BehindKeys} keys to send.",
            { Hints: > 0 and var hints } => $"{hints} hints have not been delivered yet.",
            _ => "Ready, but waiting for the other nodes.",
        }))
        .ToList();

    private sealed record PendingNode(string Node, string Reason);
}
