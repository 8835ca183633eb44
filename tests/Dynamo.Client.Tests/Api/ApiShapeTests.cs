using System.ComponentModel;
using System.Reflection;

namespace Dynamo.Client.Tests.Api;

/// <summary>The overloads that the client offers, and the methods that IntelliSense shows.</summary>
public sealed class ApiShapeTests
{
    [Fact]
    public void Every_method_with_options_can_be_called_with_only_a_token()
    {
        var extensions = typeof(DynamoClientExtensions).GetMethods().Concat(typeof(DataTypeExtensions).GetMethods())
            .Where(static method => method.IsStatic).ToList();
        var withOptions = typeof(IDynamoClient).GetMethods().Concat(extensions)
            .Where(static method => method.GetParameters().Any(IsOptions)).ToList();
        Assert.Contains(withOptions, static method => method.Name == nameof(IDynamoClient.TryCreateAsync));
        var withoutOptions = extensions.Except(withOptions).Select(SignatureOf);
        Assert.Empty(withOptions.Select(SignatureOf).Except(withoutOptions));

        static bool IsOptions(ParameterInfo parameter) =>
            parameter.ParameterType == typeof(ReadOptions) || parameter.ParameterType == typeof(WriteOptions);

        static string SignatureOf(MethodInfo method) =>
            $"{method.Name}({(method.IsStatic ? "" : $"{method.DeclaringType}, ")}"
            + $"{string.Join(", ", method.GetParameters().Where(static p => !IsOptions(p)).Select(static p => p.ParameterType))})";
    }

    [Fact]
    public void The_twins_of_the_object_methods_are_hidden()
    {
        string[] twins = ["Read", "Write", "Update", "ReadMany", "WriteMany", "Find"];
        var methods = typeof(DynamoClient).GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly);
        var visible = methods.ToLookup(
            static method => method.GetCustomAttribute<EditorBrowsableAttribute>()?.State != EditorBrowsableState.Never,
            static method => method.Name);
        Assert.Equal(twins.Order(), visible[false].Distinct().Order());
        Assert.Empty(visible[true].Intersect(twins));
    }

    [Fact]
    public void Members_that_were_added_to_the_released_interface_have_a_default_implementation() =>
        Assert.False(typeof(IDynamoClient).GetProperty(nameof(IDynamoClient.Admin))!.GetMethod!.IsAbstract);
}
