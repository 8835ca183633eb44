namespace Dynamo.Prerequisites;

/// <summary>Skip reasons for missing test prerequisites; each is null if its prerequisite is met.</summary>
/// <remarks>
/// The test runner accepts a skip only if its reason starts with "Needs "; any other skip counts as a failure.
/// </remarks>
internal static class SkipReasons
{
    public static string? Browser { get; } = Chromium.Find() is null ? $"Needs a Chromium: {Chromium.Advice}." : null;

    public static string? Hosts { get; } =
        !OperatingSystem.IsLinux() ? "Needs network namespaces, which only Linux has."
        : !Environment.IsPrivilegedProcess ? "Needs permission to create network namespaces: run it as root."
        : !OnPath("ip") ? "Needs the command ip: install iproute2."
        : null;

    public static bool OnPath(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .Any(folder => File.Exists(Path.Combine(folder, program)));
}
