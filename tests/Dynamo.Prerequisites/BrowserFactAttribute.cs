using Xunit;

namespace Dynamo.Prerequisites;

/// <summary>A test that drives Chromium. It is skipped, with installation advice, if none is found.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BrowserFactAttribute : FactAttribute
{
    /// <summary>A test that is skipped unless <see cref="Chromium.Find()"/> finds one.</summary>
    public BrowserFactAttribute() => Skip = SkipReasons.Browser;
}

/// <summary>The theory counterpart of <see cref="BrowserFactAttribute"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class BrowserTheoryAttribute : TheoryAttribute
{
    /// <inheritdoc cref="BrowserFactAttribute()"/>
    public BrowserTheoryAttribute() => Skip = SkipReasons.Browser;
}
