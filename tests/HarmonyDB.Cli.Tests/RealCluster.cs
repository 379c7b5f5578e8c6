using System.Threading.Channels;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Server;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Three nodes, n1 to n3, in this process and on loopback.</summary>
public sealed class RealCluster : IAsyncLifetime
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly IReadOnlyList<int> _ports = FreePorts.Take(6);
    private readonly LeaderKeeper _keeper = new();

    public DirectoryInfo Root { get; } = Directory.CreateTempSubdirectory("harmony-cli-");

    public HarmonyNode[] Nodes { get; } = new HarmonyNode[3];

    public IHarmonyDb Database => Nodes[0].Database.WithTimeout(Timeout);

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        while (!await condition())
        {
            await timer.WaitForNextTickAsync(deadline.Token);
        }
    }

    public string Endpoint(int node) => $"127.0.0.1:{_ports[node]}";

    /// <summary>Prepares a command whose only endpoint is one node.</summary>
    internal CommandRun Command(int node = 0) =>
        new() { UsesSockets = true, Environment = { ["HARMONY_ENDPOINTS"] = Endpoint(node) } };

    internal async Task<CommandRun> RunAsync(params string[] arguments)
    {
        CommandRun run = Command();
        await run.RunAsync(arguments);
        return run;
    }

    /// <summary>Starts a command that runs until it is interrupted.</summary>
    public Background Start(params string[] arguments) => new(Command(), arguments);

    public async Task StartNodeAsync(int node)
    {
        var members = Enumerable.Range(0, 3).Select(
            i => $$"""{ name = n{{i + 1}}, raft-address = "127.0.0.1:{{_ports[3 + i]}}", """
                + $$"""client-urls = ["http://{{Endpoint(i)}}"] }""");
        Nodes[node] = await HarmonyNode.StartAsync(HarmonyConfig.Parse($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            harmony {
              name = n{{node + 1}}
              data-dir = {{HoconPath.Quote($"{Root.FullName}/n{node + 1}")}}
              cluster.members = [{{string.Join(',', members)}}]
              limits.request-timeout = 30s
              log.segment-bytes = 16MiB
              raft { election-timeout-min = 1s, election-timeout-max = 1500ms }
            }
            """));
        _keeper.Add(Nodes[node].Database);
    }

    public async Task InitializeAsync()
    {
        await Task.WhenAll(Enumerable.Range(0, 3).Select(node => Task.Run(() => StartNodeAsync(node))));
        foreach (HarmonyNode node in Nodes)
        {
            await node.Database.WithTimeout(Timeout).PutAsync(new PutRequest("ready"u8.ToArray(), default));
        }
    }

    public async Task DisposeAsync()
    {
        await Task.WhenAll(Nodes.Select(node => node.StopAsync()));
        Root.Delete(recursive: true);
    }

    /// <summary>A running command, and the lines it prints.</summary>
    public sealed class Background : StringWriter
    {
        private readonly Channel<string> _lines = Channel.CreateUnbounded<string>();
        private readonly CancellationTokenSource _interrupt = new();
        private readonly CommandRun _run;
        private readonly Task _running;

        internal Background(CommandRun run, string[] arguments)
        {
            (_run, run.TextOutput, run.Stopping) = (run, this, _interrupt.Token);
            _running = run.RunAsync(arguments);
        }

        public bool HasPrinted => _lines.Reader.Count > 0;

        public Task<string> ReadAsync() => _lines.Reader.ReadAsync().AsTask().WaitAsync(Timeout);

        public async Task<(int ExitCode, string Error)> EndAsync(bool interrupt)
        {
            await (interrupt ? _interrupt.CancelAsync() : Task.CompletedTask);
            await _running.WaitAsync(Timeout);
            return (_run.ExitCode, _run.Error);
        }

        public override void WriteLine(string? value) => _lines.Writer.TryWrite(value!);
    }
}
