using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Playground;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>A standard output that takes nothing: a file on a full disk, or a terminal that is gone.</summary>
public sealed class FullOutputTests : IDisposable
{
    private const string Problem = "No space left on device";

    private readonly FullStream _stream = new();
    private readonly StreamWriter _full;
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-cli-tests-").FullName;

    public FullOutputTests()
    {
        _full = new StreamWriter(_stream) { AutoFlush = true };
    }

    public void Dispose()
    {
        _full.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("put", "a", "1")]
    [InlineData("member", "list")]
    [InlineData("put", "--help")]
    public async Task Command_SaysSoAndExitsWith1(params string[] arguments)
    {
        var run = new CommandRun { TextOutput = _full };
        await run.RunAsync(arguments);

        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains(Problem, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeepAlive_RenewsTheLeaseAllTheSame()
    {
        var client = new FakeCluster
        {
            Leases = { [0x77] = TimeSpan.FromSeconds(30) },
            FailAttempt = attempt => attempt < 4 ? null : EtcdErrors.ToStatus(LeaseRefusal.NotFound),
        };
        var run = new CommandRun { ClientFor = _ => client, TextOutput = _full, Time = new HurriedTime() };
        await run.RunAsync("lease", "keep-alive", "77");

        Assert.Equal((ExitCode.NotFound, 4), (run.ExitCode, client.Attempts));
        Assert.Equal($"renewing the lease anyway: the output cannot be written: {Problem}\nerror: 127.0.0.1:2379: "
            + "etcdserver: requested lease not found\n", run.Error);
    }

    [Fact]
    public async Task Start_ServesAndStopsInGoodOrder()
    {
        var ports = FreePorts.Take(2);
        var layout = new PlaygroundLayout(1, _folder, ports[0], ports[1]);
        layout.Write();
        using var stopping = new CancellationTokenSource();
        var refused = new List<string>();
        _stream.Refused = line =>
        {
            refused.Add(line);
            if (line.StartsWith("Ctrl+C", StringComparison.Ordinal))
            {
                stopping.Cancel();
            }
        };
        var run = new CommandRun { TextOutput = _full, Stopping = stopping.Token };
        await run.RunAsync("start", "--config", layout.Nodes[0].ConfigFile);

        Assert.Equal((ExitCode.Success, ""), (run.ExitCode, run.Error));
        Assert.Equal(["Ctrl+C stops it.", "stopping", "stopped"], refused.TakeLast(3));
    }

    private sealed class FullStream : MemoryStream
    {
        /// <summary>Called for each line.</summary>
        public Action<string> Refused { get; set; } = _ => { };

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            Refused(Encoding.UTF8.GetString(buffer).TrimEnd());
            throw new IOException(Problem);
        }

        public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));
    }
}
