using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that starts an <see cref="S3Server"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class S3ServerFactAttribute : FactAttribute
{
    /// <summary>Skips the test unless MinIO is installed or can be.</summary>
    public S3ServerFactAttribute() => Skip = SkipReasons.OnPath("minio") || SkipReasons.OnPath("micromamba")
        ? null
        : "Needs an S3 server: put minio on the PATH, or micromamba, which installs it from conda-forge.";
}
