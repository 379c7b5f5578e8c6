using System.Text.RegularExpressions;
using HarmonyDB.Server;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Mono.Cecil;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed partial class ArchitectureTests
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

    // The client's namespaces are older than its folders, so the source says which folder a type is in.
    [Fact]
    public void ClientFolders_ReferenceOnlyFoldersBelowThem()
    {
        string[] layers = ["", "Streams", "EtcdApi", "Watch", "Transport", "Options", "Errors", "Wire"];
        string[] generated = ["Journal", "Etcd", "Mvcc"];
        string project = Path.Combine(ConfigurationTests.RepositoryRoot(), "src", "HarmonyDB.Client");
        Dictionary<string, string> folders = [];
        foreach (string folder in layers)
        {
            foreach (Match type in Directory.GetFiles(Path.Combine(project, folder), "*.cs")
                .SelectMany(file => Declaration().Matches(File.ReadAllText(file))))
            {
                folders[type.Groups[1].Value] = folder;
            }
        }

        using var module = ModuleDefinition.ReadModule(typeof(EtcdClient).Assembly.Location);
        Assert.Equal("", TypeUsage.UpwardReferences(module, "HarmonyDB.Server", [.. layers, .. generated], folders));
    }

    [GeneratedRegex(@"^(?:public|internal) (?:[a-z]+ )+([A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex Declaration();
}
