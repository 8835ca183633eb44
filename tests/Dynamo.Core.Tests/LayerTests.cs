using System.Text.RegularExpressions;

namespace Dynamo.Core.Tests;

/// <summary>Enforces the layers of Core that ARCHITECTURE.md describes.</summary>
public partial class LayerTests
{
    // From the lowest layer to the highest.
    private static readonly string[][] Layers =
    [
        ["Kernel"],
        ["Ring", "Versioning", "DataTypes", "Indexing", "Encoding"],
        ["Requests", "Messages", "Cluster", "Storage", "Machines"],
        [
            "Admission", "AntiEntropy", "Consensus", "Coordination", "Copying", "Failure", "Handoff", "Linking",
            "Membership", "Peers", "Reaping", "Replication", "Restoring", "Safety", "Watching",
        ],
        ["Node", "Compatibility"],
    ];

    [Fact]
    public void No_type_uses_a_higher_layer()
    {
        var folders = FoldersByType();
        var types = typeof(Key).Assembly.GetTypes()
            .Where(static type => type is { DeclaringType: null, Namespace: "Dynamo.Core" }).ToList();
        Assert.NotEmpty(types);
        Assert.All(types, type => Assert.Contains(NameOf(type), folders.Keys));

        var violations =
            from type in types
            from used in TypeReferences.Of(type).Intersect(types)
            let user = folders[NameOf(type)]
            let target = folders[NameOf(used)]
            where LayerOf(target) > LayerOf(user)
            select $"{user}/{NameOf(type)} uses {target}/{NameOf(used)}";
        Assert.Equal("", string.Join('\n', violations));
    }

    [Fact]
    public void Every_directory_belongs_to_a_layer() =>
        Assert.Equal(Layers.SelectMany(static layer => layer).Order(), FoldersByType().Values.Distinct().Order());

    [Fact]
    public void A_type_that_only_a_method_body_uses_is_found() =>
        Assert.Contains(typeof(Proposal), TypeReferences.Of(typeof(KeyProposer)));

    private static int LayerOf(string folder) => Array.FindIndex(Layers, layer => layer.Contains(folder));

    private static string NameOf(Type type) => type.Name.Split('`')[0];

    // A partial type belongs to the lowest layer that has a part of it.
    private static Dictionary<string, string> FoldersByType()
    {
        var root = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(root.FullName, "Dynamo.Akka.sln"))) root = root.Parent!;
        var declarations =
            from folder in new DirectoryInfo(Path.Combine(root.FullName, "src", "Dynamo.Core")).GetDirectories()
            where folder.Name is not ("bin" or "obj")
            orderby LayerOf(folder.Name)
            from file in folder.GetFiles("*.cs", SearchOption.AllDirectories)
            from match in Declaration().Matches(File.ReadAllText(file.FullName))
            select (Type: match.Groups[1].Value, Folder: folder.Name);
        return declarations.DistinctBy(static found => found.Type).ToDictionary();
    }

    [GeneratedRegex(
        @"^(?:public|internal)[\w ]*? (?:class|struct|interface|enum|record(?: struct)?|delegate \S+) (\w+)",
        RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
