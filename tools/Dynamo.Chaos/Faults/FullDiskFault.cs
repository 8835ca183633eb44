using System.Globalization;

namespace Dynamo.Chaos.Faults;

/// <summary>Fills a node's disk. The node must report the error, stay up and recover automatically.</summary>
/// <remarks>
/// Overwriting allocated pages needs no space, so large values are written until the store has to grow.
/// </remarks>
internal sealed class FullDiskFault(int node) : Fault
{
    private const int BigValue = 256 * 1024, BigKeys = 16, MaxPuts = 400;
    private readonly List<string> _findings = [];
    private string _storageError = "";

    public override string Description => $"the disk of {Names([node])} is full{(_storageError.Length == 0 ? "" : $"; it reports: {_storageError}")}";

    public override IReadOnlyList<string> Findings => _findings;

    public override async Task Begin(Fleet fleet, CancellationToken cancel)
    {
        fleet.Disk(node).Fill();
        for (var i = 0; i < MaxPuts && _storageError.Length == 0 && !cancel.IsCancellationRequested; i++)
        {
            using var body = new ByteArrayContent(new byte[BigValue]);
            body.Headers.ContentType = new("application/octet-stream");
            var path = string.Create(CultureInfo.InvariantCulture, $"/buckets/bulk/keys/b{i % BigKeys}?w=1&timeout=2000");
            var (status, answer) = await fleet.Put(node, path, body);
            if (status is not (200 or 204 or 503) || (status == 503 && answer.Trim().Length == 0))
                _findings.Add($"{Names([node])} answered a put to a full disk with {status} \"{answer.Trim()}\".");
            fleet.Disk(node).Fill();
            if (await fleet.StorageError(node) is { Length: > 0 } error) _storageError = error;
        }

        if (_storageError.Length == 0) _findings.Add($"The disk of {Names([node])} was full but the node never reported it.");
    }

    public override async Task End(Fleet fleet, CancellationToken cancel)
    {
        if (!fleet.IsAlive(node)) _findings.Add($"{Names([node])} ended when its disk was full.");
        fleet.Disk(node).Free();
        await Fleet.Until(async () => await fleet.StorageError(node) is "", $"{Names([node])} still reports a storage error although space was freed", cancel);
    }
}
