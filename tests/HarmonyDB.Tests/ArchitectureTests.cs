using Mono.Cecil;
using Xunit;
using static HarmonyDB.Testing.TypeUsage;

namespace HarmonyDB.Tests;

/// <summary>Checks the compiled assembly <c>HarmonyDB</c> for the dependencies that its design forbids.</summary>
public sealed class ArchitectureTests
{
    // The top-level folders of src/HarmonyDB, top to bottom; "" is the project's root.
    private static readonly string[] Layers =
    [
        "Coordination", "", "Node", "RemoteAccess", "Streams", "Actors", "Requests", "Archive", "DataFolder",
        "Housekeeping", "Remoting", "Configuration", "Telemetry", "Replication",
        "Leases", "Watches", "Keyspace", "Messages", "Dispatch",
    ];

    private static readonly ModuleDefinition Module = ModuleDefinition.ReadModule(typeof(HarmonyDb).Assembly.Location);

    [Fact]
    public void Folders_ReferenceOnlyFoldersBelowThem()
    {
        // A public type keeps its namespace when its file moves.
        Dictionary<string, string> moved =
            new() { [nameof(NodeStopReason)] = "Node", ["ArchiveOptions"] = "Configuration" };

        Assert.Equal("", UpwardReferences(Module, "HarmonyDB", Layers, moved));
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
}
