namespace Dynamo.Core;

public sealed partial record FindRequest
{
    /// <summary>The same as <see cref="MaxPageSize"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MostOnPage = MaxPageSize;
}

public static partial class IndexField
{
    /// <summary>The same as <see cref="StringSuffix"/> and <see cref="IntegerSuffix"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const string OfTexts = StringSuffix, OfNumbers = IntegerSuffix;

    /// <summary>Calls <see cref="IsInteger"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsOfNumbers(string field) => IsInteger(field);

    /// <summary>Calls <see cref="IsBuiltIn"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsOfAll(string field) => IsBuiltIn(field);

    /// <summary>Validates a lowercase field name. Returns an error message, or an empty string if valid.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string Check(string field) => Validate(field)?.Message ?? "";
}
