using System.Reflection;
using HarmonyDB.Replication;
using HarmonyDB.Testing;
using Mono.Cecil;
using Xunit;
using static HarmonyDB.Testing.TypeUsage;

namespace HarmonyDB.Tests;

/// <summary>Checks <c>HarmonyDB</c> and <c>HarmonyDB.Core</c> for the dependencies that their designs forbid.</summary>
public sealed class ArchitectureTests
{
    private static readonly ProjectFolders Folders = ProjectFolders.Of(typeof(HarmonyDb), "Runtime/Messages");
    private static readonly ProjectFolders Core = ProjectFolders.Of(typeof(Replica), "Messages");

    // Top to bottom.
    [Fact]
    public void Rooms_ReferenceOnlyRoomsBelowThem() => AssertNone(
        Folders.UpwardReferences(["Node", "RemoteAccess", "Actors", "Requests", "Backup", "DataFolder", "Runtime"]));

    [Fact]
    public void CoreFolders_ReferenceOnlyFoldersBelowThem() =>
        AssertNone(Core.UpwardReferences(["Replication", "Leases", "Keyspace", "Messages"]));

    [Fact]
    public void SiblingFolders_FormNoCycle() => AssertNone(Folders.SiblingCycles() + Core.SiblingCycles());

    [Fact]
    public void Core_HasNoPublicType_AndNoReferenceToActorsOrTheNetwork()
    {
        Assembly core = typeof(Replica).Assembly;
        IEnumerable<string> references = core.GetReferencedAssemblies().Select(reference => reference.Name!)
            .Where(name => !name.StartsWith("System.", StringComparison.Ordinal));

        Assert.Empty(core.GetExportedTypes());
        Assert.Equal(
            ["Google.Protobuf", "HarmonyDB.Abstractions", "HarmonyDB.Raft", "HarmonyDB.Storage"],
            references.Order(StringComparer.Ordinal));
    }

    // The analyzer has one list for a whole project, so it can enforce this list only in Raft and the core.
    [Theory]
    [InlineData("DataFolder/Checkpoints")]
    [InlineData("DataFolder/Housekeeping")]
    public void PureFolders_UseNoClockThreadIoOrRandomness(string folder)
    {
        HashSet<string> banned =
        [
            .. File.ReadLines(Path.Combine(RepositoryTests.Root, "src", "HarmonyDB.Raft", "BannedSymbols.txt"))
                .Select(line => line[2..line.IndexOf(';')]),
        ];

        IEnumerable<string> violations =
            from type in Folders.TypesIn(folder)
            from symbol in UsedTypes(type).SelectMany(used => NamespacesOf(used).Append(used.FullName))
                .Concat(UsedMembers(type).Select(m => $"{m.DeclaringType?.FullName}.{m.Name.Replace("get_", "")}"))
            where banned.Contains(symbol)
            select $"{type.FullName} uses {symbol}";

        Assert.NotEmpty(Folders.TypesIn(folder));
        AssertNone(string.Join('\n', violations.Distinct()));
    }

    // A type's namespace and all that contain it.
    private static IEnumerable<string> NamespacesOf(TypeReference type)
    {
        string[] parts = Outermost(type).Namespace.Split('.');
        return Enumerable.Range(1, parts.Length).Select(length => string.Join('.', parts[..length]));
    }

    // Assert.Equal would print only the beginning of the list.
    private static void AssertNone(string violations) => Assert.True(violations.Length == 0, violations);
}
