using Mono.Cecil;

namespace HarmonyDB.Testing;

/// <summary>Finds the types and members that compiled code uses.</summary>
public static class TypeUsage
{
    public static TypeReference Outermost(TypeReference type) =>
        type.DeclaringType is { } outer ? Outermost(outer) : type;

    public static IEnumerable<MemberReference> UsedMembers(TypeDefinition type) => type.Methods
        .Where(method => method.HasBody)
        .SelectMany(method => method.Body.Instructions)
        .Select(instruction => instruction.Operand)
        .OfType<MemberReference>();

    public static IEnumerable<TypeReference> UsedTypes(TypeDefinition type) => UsedMembers(type)
        .SelectMany(member => member is GenericInstanceMethod generic
            ? generic.GenericArguments.Append(member.DeclaringType)
            : [member as TypeReference ?? member.DeclaringType])
        .Concat(type.Fields.Select(field => field.FieldType))
        .Concat(type.Methods.SelectMany(m => m.Parameters.Select(p => p.ParameterType).Append(m.ReturnType)))
        .Concat(type.Interfaces.Select(implemented => implemented.InterfaceType))
        .Append(type.BaseType)
        .SelectMany(Components);

    private static IEnumerable<TypeReference> Components(TypeReference? type) => type switch
    {
        null or GenericParameter => [],
        GenericInstanceType generic => generic.GenericArguments.SelectMany(Components).Append(generic.ElementType),
        TypeSpecification specification => Components(specification.ElementType),
        _ => [type],
    };
}
