using Dynamo.DynamoDb;
using Dynamo.Http;

namespace Dynamo.Simulation.Tables;

/// <summary>Has the storage reject one table's bases, and checks that the failing job is reported.</summary>
internal sealed class FailingJobDrill(TableCluster cluster, RunJournal journal)
{
    public static readonly PlantedBug Bug = new(
        "conceal-job-failure", Simulations.Offsite, "a job that keeps failing is only logged",
        static _ => new ConcealFailure());

    // A failure counts as lasting when it is recorded again, after half a minute.
    private const long Grace = 75 * Second, Limit = 150 * Second;

    public async Task Run()
    {
        var table = await cluster.Insist("DescribeTable", new Requests(OffsiteLedger.Left).Table());
        var id = table.Body.Text("Table", "TableId")!;
        List<long> rejections = [];
        cluster.Bucket!.Rejects = (verb, key) =>
        {
            if (verb != "write" || !key.Contains(id, StringComparison.Ordinal)) return null;
            rejections.Add(cluster.Now);
            return ObjectFault.Rejected;
        };
        for (var end = cluster.Now + Limit; cluster.Now < end; await cluster.Delay(5 * Second))
        {
            if (rejections is not [var first, .., var last]) continue;
            if (await NeedsAction()) break;
            if (last - first < Grace) continue;
            journal.Report(SafetyAuditor.Name, $"There is nothing to do after {rejections.Count} rejected uploads.");
            break;
        }

        cluster.Bucket.Rejects = static (_, _) => null;
    }

    private Task<bool> NeedsAction()
    {
        var (node, result) = (cluster.Pick([.. cluster.Simulator.Members]), new TaskCompletionSource<bool>());
        cluster.Runtime.Post(node, () => cluster.Watch(Read()));
        return result.Task;

        async Task Read()
        {
            var listing = await TableSummaries.Read(((TableProcess)node.Layer!).Service.Catalog, withHistories: false);
            var needsAction = TableHealth.Of(listing).Any(static finding => finding.NeedsAction);
            cluster.Runtime.Post(node: null, () => result.SetResult(needsAction));
        }
    }

    private sealed class ConcealFailure : OffsiteMutant
    {
        public override Task<Outcome> Execute(TableProcess process, ClientRequest request) => process.Execute(
            request is ConsistentWriteRequest write && write.Key.Name.StartsWith(TableStore.KeyOf("failures").Name)
                ? write with { Value = null, Options = new PutOptions() }
                : request);
    }
}
