using System.Security.Cryptography;
using Dynamo.Bench.Figures;

namespace Dynamo.Bench.Scenarios;

/// <summary>Compares a cluster that encrypts its stores with one that does not, with both running.</summary>
internal static class EncryptionScenario
{
    public static readonly Schedule Schedule = new(Rounds: 1, Turns: 8, Seconds: 4, WarmUp: 30);

    /// <summary>The ratios of the encrypted cluster to the other one.</summary>
    public static IEnumerable<Comparison> Comparisons =>
        from workload in CompareWorkload.All
        from figure in (string[])[workload.IsPaced ? Sample.AllP99 : Sample.OpsPerSecond, Sample.NodesMicroseconds]
        select new Comparison(
            NameOf(workload, 0), NameOf(workload, 1), figure,
            workload.Name == CompareWorkload.Mixed && figure == Sample.OpsPerSecond ? Goal.AtLeast(0.9) : null);

    public static IAsyncEnumerable<Sample> Round(BenchEnvironment env, CancellationToken cancel)
    {
        var keyFile = Path.Combine(env.EmptyFolder(), "keys");
        File.WriteAllText(keyFile, RandomNumberGenerator.GetHexString(64));
        var encrypted = env with { NodeSettings = [$"dynamo.storage.encryption.key-file={keyFile}"] };
        return CompareScenario.Alternate(env, [encrypted, env], NameOf, cancel);
    }

    private static string NameOf(CompareWorkload workload, int variant) =>
        $"{workload.Name}, {(variant == 0 ? "encrypted" : "plaintext")}";
}
