using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Dynamo.Docs.Tests;

/// <summary>Compiles a sample as a new console or web project would, and runs it in this process.</summary>
internal static class SampleProgram
{
    // What the SDK lets a project use without a word.
    private static readonly string[] Implicit =
    [
        "System", "System.Collections.Generic", "System.IO", "System.Linq", "System.Net.Http", "System.Threading", "System.Threading.Tasks",
    ];

    private static readonly string[] ImplicitOfWeb =
    [
        "System.Net.Http.Json", "Microsoft.AspNetCore.Builder", "Microsoft.AspNetCore.Hosting", "Microsoft.AspNetCore.Http",
        "Microsoft.AspNetCore.Routing", "Microsoft.Extensions.Configuration", "Microsoft.Extensions.DependencyInjection",
        "Microsoft.Extensions.Hosting", "Microsoft.Extensions.Logging",
    ];

    /// <summary>Compiles; fails with the compiler's words when that cannot be done.</summary>
    /// <param name="sample">Whose it is.</param>
    /// <param name="files">Its files.</param>
    public static MethodInfo Compile(Sample sample, params string[] files) => Compile(sample, ProjectReferences.All, files);

    /// <inheritdoc cref="Compile(Sample, string[])"/>
    /// <param name="sample">Whose it is.</param>
    /// <param name="references">What its project can use.</param>
    /// <param name="files">Its files.</param>
    public static MethodInfo Compile(Sample sample, IReadOnlyList<MetadataReference> references, params string[] files)
    {
        var isWeb = files.Any(static code => code.Contains("WebApplication", StringComparison.Ordinal));
        var usings = isWeb ? Implicit.Concat(ImplicitOfWeb) : Implicit;
        SyntaxTree[] trees =
        [
            CSharpSyntaxTree.ParseText(string.Concat(usings.Select(static u => $"global using {u};\n"))),
            .. files.Select(static code => CSharpSyntaxTree.ParseText(code)),
        ];
        var options = new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable);
        using var bytes = new MemoryStream();
        var made = CSharpCompilation.Create($"Sample{Guid.NewGuid():N}", trees, references, options).Emit(bytes);
        Assert.True(made.Success, $"{sample} does not compile:\n{string.Join('\n', made.Diagnostics.Where(static d => d.Severity >= DiagnosticSeverity.Warning))}");
        return Assembly.Load(bytes.ToArray()).EntryPoint!;
    }

    /// <summary>Runs a program to its end.</summary>
    /// <returns>What it has printed.</returns>
    public static string Run(MethodInfo program, params string[] arguments)
    {
        var before = Console.Out;
        using var printed = new StringWriter();
        Console.SetOut(printed);
        try
        {
            program.Invoke(null, program.GetParameters().Length == 0 ? null : [arguments]);
        }
        finally
        {
            Console.SetOut(before);
        }

        return printed.ToString();
    }
}
