using System.Numerics;

namespace Dynamo.Core;

/// <summary>Computes a placement from scratch, with exact shares and, where possible, distinct groups.</summary>
/// <remarks>
/// The ring is laid out as a grid that is read row by row, with one row for each partition that a group may own and at
/// least N columns. The grid is filled column by column, one group after another, so a group occurs at most once per
/// row. Groups that fill a whole column go first, so that they start at the top.
/// <see cref="Shuffle"/> then swaps owners at random, avoiding conflicts, so that each node has many neighbours.
/// </remarks>
internal static class PlacementFill
{
    public static int[] Assign(PlacementProblem problem, int[] targets)
    {
        var rows = problem.ConflictDistance == 0 ? Math.Max(1, targets.Max()) : problem.Cap;
        var groups = new int[problem.GroupCount];
        for (var i = 0; i < targets.Length; i++) groups[problem.GroupOf(i)] += targets[i];
        var order = Enumerable.Range(0, targets.Length).ToArray();
        Array.Sort(order, (a, b) =>
        {
            var full = (groups[problem.GroupOf(b)] >= rows).CompareTo(groups[problem.GroupOf(a)] >= rows);
            if (full != 0) return full;
            var zone = problem.ZoneOf[a].CompareTo(problem.ZoneOf[b]);
            if (zone != 0) return zone;
            var dense = (IsDense(problem, targets[b]) ? targets[b] : 0).CompareTo(IsDense(problem, targets[a]) ? targets[a] : 0);
            return dense != 0 ? dense : a.CompareTo(b);
        });

        var owners = new int[problem.Q];
        int width = problem.Q / rows, longer = problem.Q % rows;
        int column = 0, row = 0;
        foreach (var node in order)
        {
            for (var k = 0; k < targets[node]; k++)
            {
                owners[row * width + Math.Min(row, longer) + column] = node;
                if (++row < (column < width ? rows : longer)) continue;
                row = 0;
                column++;
            }
        }

        return owners;
    }

    /// <summary>Returns whether any group exceeds a third of the cap, which leaves little freedom.</summary>
    public static bool HasDense(PlacementProblem problem, int[] targets)
    {
        var groups = new int[problem.GroupCount];
        for (var i = 0; i < targets.Length; i++) groups[problem.GroupOf(i)] += targets[i];
        return problem.ConflictDistance > 0 && groups.Max() * 3L > problem.Cap;
    }

    public static bool IsDense(PlacementProblem problem, int count) =>
        !problem.EnforcesZones && count * 3 > problem.Cap;

    public static int[] Shuffle(PlacementProblem problem, int[] owners, int[] targets)
    {
        if (problem.ConflictDistance == 0) return owners;
        var board = new PlacementBoard(problem, owners);
        var prng = new Prng((ulong)problem.Q);
        for (var round = 0; round < 3; round++)
        {
            for (var p = 0; p < problem.Q; p++)
            {
                var q = prng.Below(problem.Q);
                int a = board[p], b = board[q];
                if (problem.EnforcesZones && problem.ZoneOf[a] != problem.ZoneOf[b]) continue;
                if (!IsDense(problem, targets[a]) && !IsDense(problem, targets[b])) TrySwap(board, p, q);
            }
        }

        return board.Owners;
    }

    /// <summary>Swaps the owners of two partitions if that causes no conflict.</summary>
    public static bool TrySwap(PlacementBoard board, int p, int q)
    {
        int a = board[p], b = board[q];
        if (a == b || a < 0 || b < 0) return false;
        board.Put(p, PlacementProblem.Vacant);
        board.Put(q, PlacementProblem.Vacant);
        if (board.Fits(p, b))
        {
            board.Put(p, b);
            if (board.Fits(q, a))
            {
                board.Put(q, a);
                return true;
            }
        }

        board.Put(p, a);
        board.Put(q, b);
        return false;
    }
}

/// <summary>Improves a placement by simulated annealing.</summary>
/// <remarks>
/// It is used for rings too constrained for <see cref="PlacementRepair"/>: those with only a few more nodes than N, or
/// with a node that owns almost Q/N partitions. The seed is fixed, so every node computes the same result.
/// </remarks>
internal static class PlacementAnneal
{
    private const int ClashCost = 24, ZoneCost = 16, ShareCost = 16, MoveCost = 2;
    private const double FinalTemperature = 0.25;

    /// <summary>Returns the cheapest placement found, starting from a complete assignment.</summary>
    /// <remarks>A starting temperature of 2.5 reshuffles the ring; 0.7 only relocates moved partitions.</remarks>
    public static int[] Improve(
        PlacementProblem problem, PlacementShares shares, int[] owners, int steps, double temperature)
    {
        var prng = new Prng(1);
        var board = new PlacementBoard(problem, owners);
        int energy = 0, minEnergy = 0;
        var best = (int[])owners.Clone();
        for (var step = 0; step < steps; step++)
        {
            var inverseTemperature = 1 / temperature + (1 / FinalTemperature - 1 / temperature) * step / steps;
            var p = prng.Below(problem.Q);
            int q = -1, a = board[p], b;
            switch (prng.Below(4))
            {
                case 0:
                    b = problem.Previous[p];
                    break;
                case 1:
                    b = prng.Below(problem.Nodes.Length);
                    break;
                case 2:
                    q = problem.Wrap(p + 1 + prng.Below(problem.ConflictDistance + 1));
                    b = board[q];
                    break;
                default:
                    q = prng.Below(problem.Q);
                    b = board[q];
                    break;
            }

            if (b < 0 || a == b) continue;
            var change = Change(problem, shares, board, p, b);
            if (q >= 0) change += Change(problem, shares, board, q, a);
            if (change <= 0 || prng.Chance(ExpNegative(change * inverseTemperature)))
            {
                energy += change;
                if (energy >= minEnergy) continue;
                minEnergy = energy;
                board.Owners.CopyTo(best, 0);
            }
            else
            {
                if (q >= 0) board.Put(q, b);
                board.Put(p, a);
            }
        }

        return best;
    }

    /// <summary>Approximates e^-x for positive x. Math.Exp is avoided because it may differ across platforms.</summary>
    private static double ExpNegative(double x) => 1 / (1 + x * (1 + x / 2 * (1 + x / 3 * (1 + x / 4 * (1 + x / 5)))));

    private static int Change(PlacementProblem problem, PlacementShares shares, PlacementBoard board, int p, int node)
    {
        var before = Cost(problem, shares, board, p, board[p], node);
        var old = board[p];
        board.Put(p, node);
        return Cost(problem, shares, board, p, node, old) - before;
    }

    private static int Cost(
        PlacementProblem problem, PlacementShares shares, PlacementBoard board, int p, int own, int other)
    {
        var cost = ClashCost * board.NodeConflicts(p, own) + ZoneCost * board.ZoneLoss(p, own);
        if (own != problem.Previous[p]) cost += MoveCost;
        return cost + ShareCost * (ShareError(shares, board, own) + ShareError(shares, board, other));
    }

    private static int ShareError(PlacementShares shares, PlacementBoard board, int node) =>
        Math.Max(0, Math.Max(shares.Floor[node] - board.Count(node), board.Count(node) - shares.Ceiling[node]));
}

/// <summary>Computes the placement for exactly N nodes or zones, in which the N groups repeat in order.</summary>
/// <remarks>
/// Each group owns one residue class c: the partitions with p mod N = c. Q is a power of two, so for most N the last
/// row is incomplete and conflicts with the first. It is therefore given the same owners as the first row:
/// <code>
///   Q = 8, N = 3:   a b c | d e f | a b |(a b c ...)
/// </code>
/// A preference list skips duplicate nodes, so it still finds N distinct groups where the ring wraps around.
/// </remarks>
internal static class PlacementCycle
{
    public static int[] Assign(PlacementProblem problem)
    {
        var groups = new int[problem.N][];
        for (var g = 0; g < problem.N; g++) groups[g] = Members(problem, g);
        var sizes = new int[problem.N];
        for (var c = 0; c < problem.N; c++) sizes[c] = (problem.Q - c + problem.N - 1) / problem.N;
        var groupOf = Match(problem, groups, sizes);
        var owners = new int[problem.Q];
        for (var c = 0; c < problem.N; c++) FillClass(problem, owners, c, groups[groupOf[c]], sizes[c]);
        return owners;
    }

    private static int[] Members(PlacementProblem problem, int group) => problem.Nodes.Length == problem.N
        ? [group]
        : [.. Enumerable.Range(0, problem.Nodes.Length).Where(i => problem.ZoneOf[i] == group)];

    /// <summary>Assigns a group to each class, maximizing first the unmoved owners and then the shares met.</summary>
    private static int[] Match(PlacementProblem problem, int[][] groups, int[] sizes)
    {
        var n = problem.N;
        var total = problem.Weights.Sum(w => (long)w);
        var scores = new long[n, n];
        for (var c = 0; c < n; c++)
        {
            var held = new int[problem.Nodes.Length];
            for (var p = c; p < problem.Q; p += n)
                if (problem.Previous[p] >= 0) held[problem.Previous[p]]++;
            for (var g = 0; g < n; g++)
            {
                var shares = PlacementShares.OfZone(problem, groups[g], sizes[c]);
                var weight = groups[g].Sum(i => (long)problem.Weights[i]);
                var unmoved = groups[g].Sum(i => (long)Math.Min(held[i], shares.Target[i]));
                var fair = Math.Abs(problem.Q * weight - sizes[c] * total) < total ? groups[g].Length : 0;
                // Stability dominates: swapping two classes to fix one partition of share would move whole columns.
                scores[c, g] = unmoved * (problem.Nodes.Length + 1L) + fair;
            }
        }

        // Dynamic programming over subsets: best[set] is the top score for giving the first |set| classes those groups.
        var best = new long[1 << n];
        var choice = new int[1 << n];
        for (var set = 1; set < best.Length; set++)
        {
            best[set] = long.MinValue;
            var c = BitOperations.PopCount((uint)set) - 1;
            for (var g = 0; g < n; g++)
            {
                if ((set & (1 << g)) == 0) continue;
                var value = best[set & ~(1 << g)] + scores[c, g];
                if (value <= best[set]) continue;
                best[set] = value;
                choice[set] = g;
            }
        }

        var result = new int[n];
        for (int c = n - 1, set = best.Length - 1; c >= 0; c--)
        {
            result[c] = choice[set];
            set &= ~(1 << choice[set]);
        }

        return result;
    }

    private static void FillClass(PlacementProblem problem, int[] owners, int c, int[] nodes, int size)
    {
        var remaining = PlacementShares.OfZone(problem, nodes, size).Target;
        var placed = new bool[size];
        int At(int row) => c + row * problem.N;
        void Put(int row, int node)
        {
            owners[At(row)] = node;
            placed[row] = true;
            remaining[node]--;
        }

        if (c < problem.Q % problem.N)
        {
            var wrapOwner = WrapOwner(problem, nodes, remaining, At(0), At(size - 1));
            Put(0, wrapOwner);
            Put(size - 1, wrapOwner);
        }

        for (var row = 0; row < size; row++)
        {
            var before = problem.Previous[At(row)];
            if (!placed[row] && before >= 0 && Array.IndexOf(nodes, before) >= 0 && remaining[before] > 0)
                Put(row, before);
        }

        // Shuffle, so that a node has many different neighbours to share its load when it is down.
        var pool = nodes.SelectMany(i => Enumerable.Repeat(i, Math.Max(0, remaining[i]))).ToArray();
        var prng = new Prng((ulong)(c + 1));
        for (var i = pool.Length - 1; i > 0; i--)
        {
            var j = prng.Below(i + 1);
            (pool[i], pool[j]) = (pool[j], pool[i]);
        }

        for (int row = 0, pick = 0; row < size; row++)
            if (!placed[row]) Put(row, pool[pick++]);
    }

    /// <summary>Chooses the owner of both ends of a class, raising its count to two if necessary.</summary>
    private static int WrapOwner(PlacementProblem problem, int[] nodes, int[] remaining, int first, int last)
    {
        int Score(int i) => (remaining[i] >= 2 ? 4 : 0) + (problem.Previous[first] == i ? 1 : 0)
            + (problem.Previous[last] == i ? 1 : 0);
        var owner = nodes.MaxBy(Score);
        while (remaining[owner] < 2)
        {
            var donor = nodes.Where(i => i != owner).MaxBy(i => remaining[i]);
            remaining[donor]--;
            remaining[owner]++;
        }

        return owner;
    }
}

/// <summary>Computes a placement from scratch that later changes can adjust with few moves.</summary>
/// <remarks>
/// The ring is read in rows of N columns. A group stays in its column for a run of rows, and the runs of different
/// columns end at different rows:
/// <code>
///   a b c   a b c   a d c   e d c   e d c   e d b ...
/// </code>
/// Within a run, the neighbours on both sides are the same N-1 groups. If c leaves, any other group can take over its
/// partitions. If all its neighbours differed, few groups could, and further partitions would have to move.
/// </remarks>
internal static class PlacementRuns
{
    // Enough runs to cover most combinations of neighbours, so that any node can take over from any other.
    private const int RunsPerGroup = 8;

    /// <summary>Returns the run length, in rows, for a group with <paramref name="count"/> partitions.</summary>
    public static int Length(PlacementProblem problem, int count) =>
        count * 4L > problem.Cap * 3L ? count : Math.Max(2, count / RunsPerGroup);

    /// <summary>Returns a conflict-free assignment, in which partitions that no group fits are vacant.</summary>
    public static int[] Assign(PlacementProblem problem, int[] targets)
    {
        var groups = Groups(problem, targets);
        if (!problem.EnforcesZones) return groups;

        // Within a zone, nodes are drawn at random so that neighbours differ from row to row.
        var pools = new List<int>[problem.ZoneCount];
        for (var z = 0; z < pools.Length; z++) pools[z] = [];
        for (var i = 0; i < targets.Length; i++) pools[problem.ZoneOf[i]].AddRange(Enumerable.Repeat(i, targets[i]));
        var prng = new Prng((ulong)problem.Q);
        for (var p = 0; p < problem.Q; p++)
        {
            if (groups[p] < 0) continue;
            var pool = pools[groups[p]];
            var pick = prng.Below(pool.Count);
            groups[p] = pool[pick];
            pool[pick] = pool[^1];
            pool.RemoveAt(pool.Count - 1);
        }

        return groups;
    }

    private static int[] Groups(PlacementProblem problem, int[] targets)
    {
        var total = new int[problem.GroupCount];
        for (var i = 0; i < targets.Length; i++) total[problem.GroupOf(i)] += targets[i];
        var used = new int[total.Length];
        var at = new int[problem.Q];
        Array.Fill(at, PlacementProblem.Vacant);
        var run = new int[problem.N];
        var prng = new Prng((ulong)problem.Q);
        for (var p = 0; p < problem.Q; p++)
        {
            var column = p % problem.N;
            var group = p >= problem.N ? at[p - problem.N] : PlacementProblem.Vacant;
            if (group < 0 || run[column] == 0 || used[group] == total[group] || !IsConflictFree(problem, at, p, group))
            {
                group = Choose(problem, at, p, total, used, prng);
                if (group < 0) continue;
                run[column] = Length(problem, total[group]);
            }

            at[p] = group;
            used[group]++;
            run[column]--;
        }

        return at;
    }

    private static bool IsConflictFree(PlacementProblem problem, int[] at, int p, int group)
    {
        for (var d = 1; d <= problem.ConflictDistance; d++)
            if (at[problem.Wrap(p - d)] == group || at[problem.Wrap(p + d)] == group) return false;
        return true;
    }

    /// <summary>Chooses the group that is furthest behind its share, preferring one from a new zone.</summary>
    private static int Choose(PlacementProblem problem, int[] at, int p, int[] total, int[] used, Prng prng)
    {
        var best = PlacementProblem.Vacant;
        var bestScore = double.MinValue;
        for (var group = 0; group < total.Length; group++)
        {
            if (used[group] == total[group] || !IsConflictFree(problem, at, p, group)) continue;
            var behind = (double)total[group] * p / problem.Q - used[group];
            var score = behind / Length(problem, total[group]) + prng.Below(1024) / 1024.0;
            if (!problem.EnforcesZones && problem.ZoneCount > 1 && IsNewZone(problem, at, p, group)) score += 3;
            if (score <= bestScore) continue;
            bestScore = score;
            best = group;
        }

        return best;
    }

    private static bool IsNewZone(PlacementProblem problem, int[] at, int p, int node)
    {
        for (var d = 1; d <= problem.ConflictDistance; d++)
        {
            var other = at[problem.Wrap(p - d)];
            if (other >= 0 && problem.ZoneOf[other] == problem.ZoneOf[node]) return false;
        }

        return true;
    }
}
