using HarmonyDB.Archive;
using HarmonyDB.Configuration;
using HarmonyDB.Server;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>A key and a temporary directory, and the nodes and commands that use an archive with them.</summary>
internal sealed class ArchivedNode : IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("harmony-archive-");
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(4);

    public ArchivedNode() => Url = _root.CreateSubdirectory("archive").FullName.Replace('\\', '/');

    public string Url { get; set; }

    public string Key { get; } = ArchiveOptions.NewKey();

    public string PathOf(string name) => Path.Combine(_root.FullName, name).Replace('\\', '/');

    public string Address(int node) => $"127.0.0.1:{_ports[node]}";

    public string Hocon(string directory, int node = 0, int members = 1) => $$"""
        harmony {
          name = n{{node}}, data-dir = {{HoconPath.Quote(PathOf(directory))}}, log.segment-bytes = 2MiB
          limits.request-timeout = 30s
          server.listen = "127.0.0.1:{{_ports[2 + node]}}"
          cluster.members = [{{string.Join(',', Enumerable.Range(0, members).Select(Member))}}]
          archive { url = {{HoconPath.Quote(Url)}}, keys = ["{{Key}}"], upload-interval = 100ms }
        }
        """;

    public Task<HarmonyNode> StartAsync(string directory, int node = 0, int members = 1) => HarmonyNode.StartAsync(
        HarmonyConfig.Parse("akka { loglevel = OFF, stdout-loglevel = OFF }\n" + Hocon(directory, node, members)));

    /// <summary>Runs a command of <c>harmony archive</c>, and checks its exit code and that it hides the key.</summary>
    public async Task<CommandRun> RunAsync(int exitCode, string command, params string[] options)
    {
        var run = new CommandRun { Environment = { ["HARMONY_ARCHIVE_KEY"] = Key } };
        await run.RunAsync(["archive", command, Url, .. options]);
        Assert.True(run.ExitCode == exitCode, $"{command} ended with {run.ExitCode}: {run.Error}");
        Assert.DoesNotContain(Key, run.Output + run.Error);
        return run;
    }

    public async Task<string> OutputAsync(string command, params string[] options) =>
        (await RunAsync(0, command, options)).Output;

    public void Dispose() => _root.Delete(recursive: true);

    private string Member(int node) => $$"""{ name = n{{node}}, raft-address = "{{Address(node)}}" }""";
}
