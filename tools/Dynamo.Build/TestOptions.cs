namespace Dynamo.Build;

/// <summary>The arguments of <c>build.sh test</c>.</summary>
/// <param name="Filter">The user's filter expression, or null.</param>
/// <param name="IsQuick">Whether tests with the trait Speed=Slow are left out.</param>
internal sealed record TestOptions(string? Filter, bool IsQuick)
{
    private const string NotSlow = "Speed!=Slow";

    /// <summary>The filter expression for <c>dotnet test</c>, or null to run every test.</summary>
    public string? Expression => !IsQuick ? Filter : Filter is null ? NotSlow : $"({Filter})&{NotSlow}";

    /// <summary>Parses the arguments, or returns null if they are invalid.</summary>
    public static TestOptions? Parse(string[] args)
    {
        var isQuick = args.Contains("--quick");
        return args.Where(static argument => argument != "--quick").ToArray() switch
        {
            [] => new TestOptions(null, isQuick),
            ["--filter", { Length: > 0 } filter] => new TestOptions(filter, isQuick),
            [var joined] when joined.Split('=', 2) is ["--filter", { Length: > 0 } filter] =>
                new TestOptions(filter, isQuick),
            _ => null,
        };
    }
}
