namespace Dynamo.DynamoDb;

/// <summary>A directory with the backups of all nodes, in a timeline. Its index is uploaded last.</summary>
/// <param name="Time">The time before the backups began.</param>
/// <param name="Index">The name of the object that maps each file's path to the names of its chunks.</param>
internal sealed record OffsiteImage(DateTimeOffset Time, string Index)
{
    public const string Indexes = "images/", Chunks = "chunks/";
    private const string Receipts = "receipts/";
    private static readonly TimeSpan MaxUploadTime = TimeSpan.FromDays(3);

    public static string PrefixOf(string kind, DateTimeOffset time) => $"{kind}{OffsiteCommit.StampOf(time)}-";

    /// <summary>Returns the images that were complete, even if their index is lost, oldest first.</summary>
    public static ValueTask<List<OffsiteImage>> List(Timeline timeline) => timeline.List(Indexes)
        .Union(timeline.List(Receipts).Select(static name => Indexes + name[Receipts.Length..]))
        .Order(StringComparer.Ordinal)
        .Select(static name => TimeOf(name) is { } time ? new OffsiteImage(time, name) : null).OfType<OffsiteImage>()
        .ToListAsync();

    /// <summary>Deletes old images and unfinished uploads, counting back from the newest image.</summary>
    public static async Task Expire(Timeline timeline, TimeSpan retention, DateTimeOffset now)
    {
        var images = (await List(timeline)).FindAll(image => image.Time <= now);
        var indexes = await timeline.List(Indexes).ToHashSetAsync();
        var whole = images.FindAll(image => indexes.Contains(image.Index));
        var first = whole.FindLast(image => whole[^1].Time - image.Time >= retention);
        await Delete(timeline, time =>
            time < first?.Time || (now - time > MaxUploadTime && !images.Exists(image => image.Time == time)));
    }

    /// <summary>Deletes the images and unfinished uploads of some times.</summary>
    public static async Task Delete(Timeline timeline, Func<DateTimeOffset, bool> selects)
    {
        await foreach (var name in timeline.List(Receipts).Concat(timeline.List(Indexes)).Concat(timeline.List(Chunks)))
            if (TimeOf(name) is { } time && selects(time)) await timeline.Delete(name);
    }

    /// <summary>Records that the index exists. Otherwise, its loss would look like an unfinished upload.</summary>
    public Task PutReceipt(Timeline timeline) => timeline.PutEmpty(Receipts + Index[Indexes.Length..]);

    public Task<Dictionary<string, List<string>>> ReadFiles(Timeline timeline) =>
        timeline.GetJson<Dictionary<string, List<string>>>(Index);

    /// <exception cref="DamagedObjectException">A part of the image is damaged.</exception>
    public async Task Verify(Timeline timeline)
    {
        foreach (var chunks in (await ReadFiles(timeline)).Values)
            foreach (var chunk in chunks) await timeline.Get(chunk);
    }

    private static DateTimeOffset? TimeOf(string name) => OffsiteCommit.ParseStamp(name.Split('/', '-')[1]);
}
