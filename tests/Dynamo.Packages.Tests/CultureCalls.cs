using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Dynamo.Packages.Tests;

/// <summary>Finds calls in an assembly that format numbers or dates with the current culture.</summary>
/// <remarks>
/// It covers what CA1305 misses: interpolated strings, which compile to calls of the framework's handler (or of
/// <c>string.Format</c> if they contain an await), and numbers concatenated with strings.
/// </remarks>
internal static class CultureCalls
{
    private const byte String = 0x0E, FirstNumber = 0x04, LastNumber = 0x0D;

    private static readonly HashSet<string> CultureSensitiveTypes =
    [
        "SByte", "Int16", "Int32", "Int64", "Int128", "Half", "Single", "Double", "Decimal", "DateTime", "DateTimeOffset", "DateOnly", "TimeOnly",
    ];

    /// <summary>Returns the distinct culture-sensitive calls.</summary>
    /// <param name="assembly">The assembly's file.</param>
    public static IReadOnlyList<string> In(Stream assembly)
    {
        using var file = new PEReader(assembly);
        var metadata = file.GetMetadataReader();
        var found = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var handle in metadata.MemberReferences)
        {
            var member = metadata.GetMemberReference(handle);
            // Members of the assembly's own types have no type reference.
            if (member.Parent.Kind != HandleKind.TypeReference) continue;
            var type = metadata.GetString(metadata.GetTypeReference((TypeReferenceHandle)member.Parent).Name);
            var name = metadata.GetString(member.Name);
            // Calling convention, number of parameters, type of the result, type of the first parameter: ECMA-335, II.23.2.2.
            var signature = metadata.GetBlobBytes(member.Signature);
            var usesCulture = (type, name) switch
            {
                ("DefaultInterpolatedStringHandler", ".ctor") => signature[1] == 2,
                ("AppendInterpolatedStringHandler", ".ctor") => signature[1] == 3,
                ("String", "Format") => signature[3] == String && !IsOnlyInGeneratedJson(file, handle),
                ("StringBuilder", "Append") => signature[1] == 1 && signature[^1] is >= FirstNumber and <= LastNumber,
                (_, "ToString") => signature[1] == 0 && CultureSensitiveTypes.Contains(type),
                _ => false,
            };
            if (usesCulture) found.Add($"{type}.{name}");
        }

        return [.. found];
    }

    // Every JsonSerializerContext has this generated method, which formats the names of two types for an error.
    private static bool IsOnlyInGeneratedJson(PEReader file, MemberReferenceHandle member)
    {
        var (metadata, token) = (file.GetMetadataReader(), BitConverter.GetBytes(MetadataTokens.GetToken(member)));
        return metadata.MethodDefinitions.Select(metadata.GetMethodDefinition)
            .Where(method => method.RelativeVirtualAddress != 0 && Uses(method))
            .All(method => metadata.GetString(method.Name) == "ExpandConverter");

        bool Uses(MethodDefinition method) =>
            file.GetMethodBody(method.RelativeVirtualAddress).GetILBytes().AsSpan().IndexOf(token) >= 0;
    }
}
