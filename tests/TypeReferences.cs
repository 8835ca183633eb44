using System.Reflection;
using System.Reflection.Emit;

namespace Dynamo;

/// <summary>Finds the types that a compiled type uses, in its signatures and in its code.</summary>
internal static class TypeReferences
{
    private const BindingFlags Declared = BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static
        | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly Dictionary<short, OperandType> Operands = typeof(OpCodes).GetFields()
        .Select(static field => (OpCode)field.GetValue(null)!)
        .ToDictionary(static code => code.Value, static code => code.OperandType);

    /// <summary>Returns the top-level types of the same assembly that a type or its nested types use.</summary>
    public static IEnumerable<Type> Of(Type type) => Direct(type).SelectMany(Components)
        .Where(used => used.Assembly == type.Assembly).Select(Outermost).Distinct();

    private static IEnumerable<Type> Direct(Type type) =>
    [
        type.BaseType ?? typeof(object),
        .. type.GetInterfaces(),
        .. type.GetFields(Declared).Select(static field => field.FieldType),
        .. type.GetMembers(Declared).OfType<MethodBase>().SelectMany(UsedBy),
        .. type.GetNestedTypes(Declared).SelectMany(Direct),
    ];

    private static List<Type> UsedBy(MethodBase method)
    {
        List<Type> used = [.. method.GetParameters().Select(static parameter => parameter.ParameterType)];
        if (method is MethodInfo { ReturnType: var result }) used.Add(result);
        var code = method.GetMethodBody()?.GetILAsByteArray() ?? [];
        for (var at = 0; at < code.Length;)
        {
            var operand = Operands[code[at] == 0xFE ? (short)((code[at++] << 8) | code[at++]) : code[at++]];
            if (operand is OperandType.InlineType or OperandType.InlineMethod or OperandType.InlineField
                or OperandType.InlineTok)
            {
                var member = method.Module.ResolveMember(
                    BitConverter.ToInt32(code, at), method.DeclaringType!.GetGenericArguments(),
                    method.IsGenericMethod ? method.GetGenericArguments() : null)!;
                used.Add(member as Type ?? member.DeclaringType!);
            }

            at += operand switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BitConverter.ToInt32(code, at)),
                _ => 4,
            };
        }

        return used;
    }

    private static IEnumerable<Type> Components(Type type) =>
        type.HasElementType ? Components(type.GetElementType()!)
        : type.IsGenericParameter ? []
        : type.IsConstructedGenericType
            ? [type.GetGenericTypeDefinition(), .. type.GenericTypeArguments.SelectMany(Components)]
        : [type];

    private static Type Outermost(Type type) => type.DeclaringType is { } outer ? Outermost(outer) : type;
}
