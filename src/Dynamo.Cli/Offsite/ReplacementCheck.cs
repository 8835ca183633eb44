using Dynamo.DynamoDb;

namespace Dynamo.Cli.Offsite;

/// <summary>Verifies the backups that replace a timeline, which could otherwise have the last intact copy.</summary>
/// <param name="location">The storage.</param>
/// <param name="allowsMissingKey">Whether a timeline that cannot be opened passes, unless it is damaged.</param>
/// <param name="cancel">Stops the downloads.</param>
internal sealed class ReplacementCheck(OffsiteLocation location, bool allowsMissingKey, CancellationToken cancel)
{
    /// <summary>Throws if the newest restore point of a timeline is damaged.</summary>
    public async Task RequireIntactPoint(string id)
    {
        if (await Open(id) is not { } timeline) return;
        var newest = OffsitePoint.Among(await timeline.ListCommits())[^1];
        ThrowIfDamaged(await OffsiteVerifier.Run(timeline, [newest]));
    }

    /// <summary>Throws if the newest image of a timeline is damaged.</summary>
    public async Task RequireIntactImage(string id)
    {
        if (await Open(id) is not { } timeline) return;
        var newest = (await OffsiteImage.List(timeline))[^1];
        var verifier = new OffsiteVerifier(timeline);
        await verifier.Try(() => newest.Verify(timeline));
        ThrowIfDamaged(verifier);
    }

    private static void ThrowIfDamaged(OffsiteVerifier verifier)
    {
        if (verifier.Damage.Min is not { } damage) return;
        throw new CommandFailure(
            ExitCode.Failure,
            $"Nothing was deleted, because the newer backup is damaged. {damage} Repeat this after an intact backup.");
    }

    private async Task<Timeline?> Open(string id)
    {
        try
        {
            return await location.Open(id, cancel);
        }
        catch (OffsiteException error) when (allowsMissingKey && error is not DamagedObjectException)
        {
            return null;
        }
    }
}
