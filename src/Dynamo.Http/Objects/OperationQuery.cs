using System.Globalization;
using Dynamo.Core;

namespace Dynamo.Http;

/// <summary>The query parameters of a key operation: quorums, timeout and response options.</summary>
/// <param name="Get">Read options.</param>
/// <param name="Put">Write options.</param>
/// <param name="Vtag">The requested sibling, or null for all.</param>
internal sealed record OperationQuery(GetOptions Get, PutOptions Put, string? Vtag)
{
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromHours(1);

    /// <summary>Parses the parameters. Returns an error message for the first invalid one, or "".</summary>
    /// <remarks>No quorum may exceed <paramref name="n"/>. As in Riak, unknown parameters are ignored.</remarks>
    public static string Read(RequestTarget target, int n, out OperationQuery query)
    {
        query = null!;
        QuorumSize r = default, w = default, pr = default, pw = default, dw = default, rw = default;
        bool? notFoundOk = null, basicQuorum = null, returnBody = null;
        var error = ReadQuorum(target, "rw", 1, n, ref rw) ?? ReadQuorum(target, "r", 1, n, ref r) ?? ReadQuorum(target, "w", 1, n, ref w)
            ?? ReadQuorum(target, "pr", 0, n, ref pr) ?? ReadQuorum(target, "pw", 0, n, ref pw) ?? ReadQuorum(target, "dw", 0, n, ref dw)
            ?? Flag(target, "notfound_ok", ref notFoundOk) ?? Flag(target, "basic_quorum", ref basicQuorum)
            ?? Flag(target, "returnbody", ref returnBody) ?? "";
        if (error.Length > 0) return error;
        error = Timeout(target, out var timeout);
        if (error.Length > 0) return error;
        query = new OperationQuery(
            new GetOptions
            {
                R = r.IsDefault ? rw : r,
                PR = pr,
                NotFoundOk = notFoundOk,
                BasicQuorum = basicQuorum,
                Timeout = timeout,
            },
            new PutOptions
            {
                W = w.IsDefault ? rw : w,
                PW = pw,
                DW = dw,
                Timeout = timeout,
                ReturnBody = returnBody ?? false,
            },
            target.Query("vtag"));
        return "";
    }

    /// <summary>Parses a write's parameters, including <c>node_confirms</c>. Returns an error message, or "".</summary>
    public static string ReadWrite(RequestTarget target, BucketProperties bucket, out OperationQuery query)
    {
        var error = Read(target, bucket.NVal, out query);
        if (error.Length > 0) return error;
        var confirms = default(QuorumSize);
        error = ReadQuorum(target, "node_confirms", 0, bucket.NVal, ref confirms) ?? "";
        if (error.Length == 0) query = query with { Put = query.Put.ConfirmedBy(confirms, bucket) };
        return error;
    }

    /// <summary>Applies the bucket's rw as the default for r and w, as deletes require.</summary>
    public OperationQuery ForDelete(BucketProperties bucket) => bucket.RW.IsDefault ? this : this with
    {
        Get = Get with { R = Get.R.Or(bucket.RW) },
        Put = Put with { W = Put.W.Or(bucket.RW) },
    };

    /// <summary>Parses <c>timeout</c> (milliseconds; 0 for the default). Returns an error message, or "".</summary>
    public static string Timeout(RequestTarget target, out TimeSpan? timeout)
    {
        timeout = null;
        if (target.Query("timeout") is not { } text) return "";
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds))
            return $"Bad timeout value \"{Truncate(text)}\"";
        if (milliseconds > MaxTimeout.TotalMilliseconds)
            return $"Bad timeout value \"{Truncate(text)}\": it must be at most 3600000 milliseconds, one hour.";
        if (milliseconds > 0) timeout = TimeSpan.FromMilliseconds(milliseconds);
        return "";
    }

    /// <summary>Parses common spellings of a boolean, such as "True" and "1". Returns null if invalid.</summary>
    public static bool? ReadFlag(string? text) => text?.ToLowerInvariant() switch
    {
        "true" or "1" or "yes" or "on" => true,
        "false" or "0" or "no" or "off" => false,
        _ => null,
    };

    private static string? ReadQuorum(RequestTarget target, string name, int min, int n, ref QuorumSize size)
    {
        if (target.Query(name) is not { } text) return null;
        return QuorumSize.TryParse(text, out size)
            ? BucketProperties.CheckSize(name, size, min, n)
            : $"{name} query parameter must be an integer or one of the following words: 'one', 'quorum' or 'all'";
    }

    /// <summary>Parses a boolean parameter. Returns an error message, or null if it is valid or absent.</summary>
    public static string? Flag(RequestTarget target, string name, ref bool? flag)
    {
        if (target.Query(name) is not { } text || text.Equals("default", StringComparison.OrdinalIgnoreCase)) return null;
        flag = ReadFlag(text);
        return flag is null ? $"{name} query parameter must be true or false" : null;
    }

    private static string Truncate(string text) => text.Length <= 32 ? text : text[..32] + "…";
}

/// <summary>Suggests corrections for misspelled names.</summary>
internal static class Spelling
{
    /// <summary>
    /// Returns the only name with the given prefix, or else the closest name within an edit distance of 1 (2 for longer
    /// words). Returns null if there is none.
    /// </summary>
    public static string? Nearest(string input, IEnumerable<string> names)
    {
        const int minLength = 2, longWord = 6;
        var all = names.ToList();
        var word = input.ToLowerInvariant();
        if (word.Trim('-').Length < minLength) return null;
        var prefixMatches = all.FindAll(name => name.StartsWith(word, StringComparison.OrdinalIgnoreCase));
        if (prefixMatches is [var only]) return only;
        var maxDistance = word.Trim('-').Length < longWord ? 1 : 2;
        return all.Select(name => (Name: name, Distance: Distance(name.ToLowerInvariant(), word)))
            .Where(near => near.Distance <= maxDistance).OrderBy(static near => near.Distance).Select(static near => near.Name).FirstOrDefault();
    }

    /// <summary>
    /// Returns the edit distance, counting adjacent transpositions as one edit. Inputs of very different lengths return
    /// int.MaxValue, which bounds the cost of untrusted input.
    /// </summary>
    public static int Distance(string a, string b)
    {
        if (Math.Abs(a.Length - b.Length) > a.Length) return int.MaxValue;
        int[] before = [], row = [.. Enumerable.Range(0, b.Length + 1)];
        for (var i = 1; i <= a.Length; i++)
        {
            var next = new int[b.Length + 1];
            next[0] = i;
            for (var j = 1; j <= b.Length; j++)
            {
                next[j] = Math.Min(Math.Min(row[j], next[j - 1]) + 1, row[j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) next[j] = Math.Min(next[j], before[j - 2] + 1);
            }

            (before, row) = (row, next);
        }

        return row[^1];
    }
}
