using Mono.Cecil;
using Xunit;

namespace HarmonyDB.Tests;

/// <summary>Checks the compiled assembly <c>HarmonyDB</c> for the dependencies that its design forbids.</summary>
public sealed class ArchitectureTests
{
    // The top-level folders of src/HarmonyDB, top to bottom; "" is the project's root.
    private static readonly string[] Layers =
    [
        "", "Node", "Actors", "Requests", "DataFolder", "Housekeeping", "Configuration", "Telemetry", "Replication",
        "Leases", "Watches", "Keyspace", "Messages", "Dispatch",
    ];

    private static readonly ModuleDefinition Module = ModuleDefinition.ReadModule(typeof(HarmonyDb).Assembly.Location);

    [Fact]
    public void Folders_ReferenceOnlyFoldersBelowThem()
    {
        IEnumerable<string> upward =
            from type in Module.GetTypes()
            where Outermost(type).Namespace.StartsWith("HarmonyDB", StringComparison.Ordinal)
            from used in UsedTypes(type)
            where used.Scope == Module && Outermost(used).Namespace.StartsWith("HarmonyDB", StringComparison.Ordinal)
            where LayerOf(used) < LayerOf(type)
            select $"{Outermost(type).FullName} -> {Outermost(used).FullName}";

        Assert.Equal("", string.Join('\n', upward.Distinct()));
    }

    // The analyzer has one list for a whole project, so it can enforce this list only in HarmonyDB.Raft.
    [Theory]
    [InlineData("HarmonyDB.Replication")]
    [InlineData("HarmonyDB.Keyspace")]
    public void PureFolders_UseNoClockThreadIoOrRandomness(string pureNamespace)
    {
        HashSet<string> banned =
        [
            .. File.ReadLines(Path.Combine(RepositoryTests.Root, "src", "HarmonyDB.Raft", "BannedSymbols.txt"))
                .Select(line => line[2..line.IndexOf(';')]),
        ];

        IEnumerable<string> violations =
            from type in Module.GetTypes()
            where Outermost(type).Namespace == pureNamespace
            from symbol in UsedTypes(type).SelectMany(used => new[] { used.FullName, used.Namespace })
                .Concat(UsedMembers(type).Select(m => $"{m.DeclaringType?.FullName}.{m.Name.Replace("get_", "")}"))
            where banned.Contains(symbol)
            select $"{type.FullName} uses {symbol}";

        Assert.Equal("", string.Join('\n', violations.Distinct()));
    }

    private static int LayerOf(TypeReference type)
    {
        TypeReference outermost = Outermost(type);

        // A public type keeps its namespace when its file moves.
        string folder = outermost.Name == nameof(NodeStopReason)
            ? "Node"
            : outermost.Namespace.Split('.').ElementAtOrDefault(1) ?? "";
        Assert.Contains(folder, Layers);
        return Array.IndexOf(Layers, folder);
    }

    private static TypeReference Outermost(TypeReference type) =>
        type.DeclaringType is { } outer ? Outermost(outer) : type;

    private static IEnumerable<MemberReference> UsedMembers(TypeDefinition type) => type.Methods
        .Where(method => method.HasBody)
        .SelectMany(method => method.Body.Instructions)
        .Select(instruction => instruction.Operand)
        .OfType<MemberReference>();

    private static IEnumerable<TypeReference> UsedTypes(TypeDefinition type) => UsedMembers(type)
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
