using System.Runtime.CompilerServices;

namespace Dynamo.Core;

/// <summary>Selects the nearest terms that pass a query's filters. It runs outside the state machine.</summary>
/// <param name="query">The query.</param>
/// <param name="partitions">For each partition, whether its terms count.</param>
internal sealed class NearestTerms(VectorQuery query, bool[] partitions)
{
    private const int MinSketchedRange = 10_000, MinShortlist = 4_000, ShortlistPerCandidate = 50, SampleStep = 16;

    private readonly bool _hasFilter = query.Filters.Any(static hash => hash != 0);
    private double _bound = double.MaxValue;

    public SortedSet<VectorCandidate> Best { get; } = new(VectorCandidate.NearestFirst);

    public int Scanned { get; private set; }

    private VectorScorer Scorer => field ??= new VectorScorer(query);

    public void Add(List<IndexRow> rows)
    {
        Scanned += rows.Count;
        foreach (var (place, partition, _, _) in rows)
            if (Includes(partition.Index) && query.Accepts(place.Term.Span))
                Offer(place.Name, Scorer.Estimate(place.Term.Span));
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(VectorSnapshot snapshot)
    {
        Scanned += snapshot.Blocks.Sum(static block => block.Count);
        var usesSketches = Scanned > MinSketchedRange && !query.Layout.IsExact;
        var size = Math.Max(MinShortlist, query.Limit * ShortlistPerCandidate);
        var shortlist = new List<(int Block, int Slot, double Estimate)>(usesSketches ? 3 * MinShortlist : 0);
        var (cutoff, cutAt) = (double.MaxValue, 2 * size);
        Span<int> buffer = stackalloc int[VectorBlock.MaxCapacity];
        Span<double> estimates = stackalloc double[VectorBlock.MaxCapacity];
        for (var number = 0; number < snapshot.Blocks.Length; number++)
        {
            var (block, count) = snapshot.Blocks[number];
            var slots = buffer[..Filter(block, count, snapshot.Version, buffer)];
            if (!usesSketches || count < VectorBlock.MaxCapacity || slots.Length < VectorSketches.MinUses)
            {
                foreach (var slot in slots) Score(block, slot);
                continue;
            }

            block.Sketches.Estimate(Scorer, slots, estimates);
            for (var i = 0; i < slots.Length; i++)
                if (estimates[i] < cutoff) shortlist.Add((number, slots[i], estimates[i]));
            if (shortlist.Count < cutAt) continue;
            cutoff = Cut(shortlist, size);
            cutAt = shortlist.Count + size;
        }

        if (shortlist.Count > size) Cut(shortlist, size);
        foreach (var (number, slot, _) in shortlist) Score(snapshot.Blocks[number].Block, slot);
    }

    // Keeps about the given number, and returns their bound. Unlike a heap, this leaves them in memory order.
    private static double Cut(List<(int Block, int Slot, double Estimate)> shortlist, int size)
    {
        var sample = new double[shortlist.Count / SampleStep];
        for (var i = 0; i < sample.Length; i++) sample[i] = shortlist[i * SampleStep].Estimate;
        Array.Sort(sample);
        var cutoff = sample[(size / SampleStep) - 1];
        shortlist.RemoveAll(entry => entry.Estimate > cutoff);
        return cutoff;
    }

    // Filtering precedes every selection, or a rare value would leave too few candidates.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int Filter(VectorBlock block, int count, long version, Span<int> slots)
    {
        var found = 0;
        for (var slot = 0; slot < count; slot++)
        {
            if (block.IsLive(slot, version) && Includes(block.PartitionAt(slot))
                && (!_hasFilter || query.Accepts(block.TermAt(slot)))) slots[found++] = slot;
        }

        return found;
    }

    private bool Includes(int partition) => (uint)partition < (uint)partitions.Length && partitions[partition];

    private void Score(VectorBlock block, int slot)
    {
        var distance = Scorer.Estimate(block.TermAt(slot));
        if (distance <= _bound) Offer(block.EntryAt(slot).Name, distance);
    }

    private void Offer(ReadOnlyMemory<byte> name, double distance)
    {
        if (!(distance <= _bound) || !Best.Add(new VectorCandidate(name, distance))) return;
        if (Best.Count > query.Limit) Best.Remove(Best.Max);
        if (Best.Count == query.Limit) _bound = Best.Max.Distance;
    }
}
