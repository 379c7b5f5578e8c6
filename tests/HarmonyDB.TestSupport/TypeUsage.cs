using Mono.Cecil;

namespace HarmonyDB.Testing;

/// <summary>Finds the types and members that compiled code uses.</summary>
public static class TypeUsage
{
    /// <summary>Lists, one a line, the references from a top-level folder to one above it.</summary>
    /// <param name="module">The compiled project.</param>
    /// <param name="root">The project's namespace.</param>
    /// <param name="layers">Its top-level folders, top to bottom; "" is the root.</param>
    /// <param name="moved">The folders of types whose namespace names another one.</param>
    public static string UpwardReferences(
        ModuleDefinition module, string root, string[] layers, Dictionary<string, string>? moved = null)
    {
        IEnumerable<string> upward =
            from type in module.GetTypes()
            where IsInProject(type)
            from used in UsedTypes(type)
            where used.Scope == module && IsInProject(used) && LayerOf(used) < LayerOf(type)
            select $"{Outermost(type).FullName} -> {Outermost(used).FullName}";
        return string.Join('\n', upward.Distinct());

        bool IsInProject(TypeReference type) => Outermost(type).Namespace.StartsWith(root, StringComparison.Ordinal);

        int LayerOf(TypeReference type)
        {
            string folder = moved?.GetValueOrDefault(Outermost(type).Name.Split('`')[0])
                ?? Outermost(type).Namespace[root.Length..].Split('.').ElementAtOrDefault(1) ?? "";
            int layer = Array.IndexOf(layers, folder);
            return layer >= 0 ? layer : throw new InvalidOperationException($"The folder '{folder}' has no layer.");
        }
    }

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
