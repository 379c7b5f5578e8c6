using HarmonyDB.Server;
using HarmonyDB.Tests;
using Mono.Cecil;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class ArchitectureTests
{
    [Theory]
    [InlineData(
        typeof(HarmonyServer), "", "Http", "Json", "WebConsole", "Services", "Grpc", "Rpc", "Metrics", "Connections")]
    [InlineData(
        typeof(HarmonyCommandLine), "", "Playground", "Import", "Commands", "CommandLine", "Input", "Output", "Errors")]
    public void Folders_ReferenceOnlyFoldersBelowThem(Type inRoot, params string[] layers)
    {
        using var module = ModuleDefinition.ReadModule(inRoot.Assembly.Location);
        Assert.Equal("", TypeUsage.UpwardReferences(module, inRoot.Namespace!, layers));
    }
}
