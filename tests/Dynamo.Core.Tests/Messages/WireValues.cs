using System.Collections;
using System.Globalization;
using System.Reflection;

namespace Dynamo.Core.Tests;

/// <summary>Renders the values of a message as they appear in wire-samples.txt.</summary>
/// <remarks>
/// Unlike <see cref="Dump"/>, it omits computed properties and default values, and sorts by name. A recorded sample
/// thus stays valid when a type gains a member or its members are reordered.
/// </remarks>
internal static class WireValues
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Returns the text of a value, which is empty for null, false, zero and an empty collection.</summary>
    public static string Of(object? value) => value switch
    {
        null or false or "" => "",
        true => "true",
        string text => $"\"{Escape(text)}\"",
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        byte[] bytes => Convert.ToHexString(bytes),
        Key key => $"{Of(key.Bucket)}/{Convert.ToHexString(key.Name)}",
        NodeId node => node.Name,
        QuorumSize size => size == default ? "" : size.IsOneKeyword ? "one" : size.ToString(),
        TimeSpan span => Of(span.Ticks),
        Enum member => member.ToString("D") == "0" ? "" : member.ToString(),
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture) is not "0" and var text ? text : "",
        VersionVector vector => Of(vector.Ranges.ToArray()),
        PackedRecord packed => Of(packed.ToRecord()),
        DataRows rows => rows.IsEmpty ? "[]" : Of(rows.Items),
        IEnumerable items => OfItems(items),
        _ => OfMembers(value),
    };

    /// <summary>Returns the members of an object that hold state, whatever their visibility.</summary>
    public static IEnumerable<(string Name, object? Value)> MembersOf(object value) => value switch
    {
        // A record decodes its parts on demand, into private fields.
        Record record =>
        [
            ("Changes", record.Changes), ("Clock", record.Clock), ("Intent", record.Intent), ("Rows", record.Rows),
            ("Siblings", record.Siblings),
        ],
        _ => value.GetType().GetProperties(Instance).Where(IsStored).OrderBy(static p => p.Name, StringComparer.Ordinal)
            .Select(p => (p.Name, p.GetValue(value))),
    };

    private static bool IsStored(PropertyInfo property) => property.CanWrite
        || property.DeclaringType!.GetField($"<{property.Name}>k__BackingField", Instance) is not null
        || property.DeclaringType.Namespace == typeof(KeyValuePair).Namespace;

    private static string Escape(string text) =>
        string.Concat(text.Select(static c => c is >= ' ' and <= '~' ? $"{c}" : $"\\u{(int)c:X4}"));

    private static string OfItems(IEnumerable items)
    {
        // A default ImmutableArray cannot be enumerated.
        if (items.GetType().GetProperty("IsDefault")?.GetValue(items) is true) return "";
        var texts = items.Cast<object?>().Select(static item => Of(item) is { Length: > 0 } text ? text : "_").ToList();
        return texts.Count == 0 ? "" : $"[{string.Join(' ', texts)}]";
    }

    private static string OfMembers(object value)
    {
        var type = value.GetType();
        var texts = MembersOf(value).Select(member => (member.Name, Text: TextOf(member.Name, member.Value))).ToList();
        if (type.IsValueType && texts is [var only]) return only.Text;
        var members = string.Join(' ', texts.Where(static m => m.Text != "").Select(static m => $"{m.Name}={m.Text}"));
        if (type.IsValueType && members == "") return "";
        return value is Message or ClientRequest or Outcome ? $"{type.Name}{{{members}}}" : $"{{{members}}}";

        // An optional value that is zero or false differs from one that is absent.
        string TextOf(string name, object? member) => Of(member) switch
        {
            "" when member is not null && IsOptional(name) => "_",
            var text => text,
        };

        bool IsOptional(string name) =>
            Nullable.GetUnderlyingType(type.GetProperty(name, Instance)!.PropertyType) is not null;
    }
}
