using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Clients;

/// <summary>What one run of a load gave.</summary>
/// <param name="PerSecond">Calls a second.</param>
/// <param name="MedianMicroseconds">Their median latency.</param>
/// <param name="CpuMicroseconds">CPU time of all servers for one call.</param>
internal sealed record ClientsResult(double PerSecond, double MedianMicroseconds, double CpuMicroseconds);

/// <summary><c>load.go</c>, compiled against Debian's copy of etcd's Go client.</summary>
internal sealed class GoLoadGenerator : IDisposable
{
    private readonly string _program = Path.Combine(Path.GetTempPath(), $"harmony-go-load-{Environment.ProcessId}");

    /// <exception cref="InvalidOperationException">It cannot be compiled.</exception>
    public GoLoadGenerator()
    {
        string source = Path.Combine(AppContext.BaseDirectory, "Clients", "load.go");
        string[] build = ["GO111MODULE=off", "GOPATH=/usr/share/gocode", "go", "build", "-o", _program, source];
        if (!SystemCommand.TryRun("env", build, out string output))
        {
            throw new InvalidOperationException($"Install golang-go and golang-etcd-server-dev. {output}");
        }
    }

    /// <summary>Puts every key once.</summary>
    public async Task FillAsync(IServerCluster cluster, CancellationToken cancellationToken)
    {
        using Process process = Start(cluster, "fill", 100, TimeSpan.Zero, 0);
        await WaitAsync(process, cancellationToken);
    }

    /// <summary>Runs a load at the leader.</summary>
    public async Task<ClientsResult> RunAsync(
        IServerCluster cluster, string load, int callers, TimeSpan duration, int seed,
        CancellationToken cancellationToken)
    {
        using Process process = Start(cluster, load, callers, duration, seed);
        await process.StandardOutput.ReadLineAsync(cancellationToken);
        TimeSpan before = cluster.ProcessorTime;
        await process.StandardOutput.ReadLineAsync(cancellationToken);
        TimeSpan used = cluster.ProcessorTime - before;
        string result = await process.StandardOutput.ReadToEndAsync(cancellationToken);
        await WaitAsync(process, cancellationToken);
        double[] numbers = [.. result.Split(' ').Skip(1).Select(n => double.Parse(n, CultureInfo.InvariantCulture))];
        return new ClientsResult(numbers[0] / numbers[1], numbers[2], used.TotalMicroseconds / numbers[0]);
    }

    /// <inheritdoc/>
    public void Dispose() => File.Delete(_program);

    private static async Task WaitAsync(Process process, CancellationToken cancellationToken)
    {
        await process.WaitForExitAsync(cancellationToken);
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException("A call of the Go client failed.");
        }
    }

    private Process Start(IServerCluster cluster, string load, int callers, TimeSpan duration, int seed)
    {
        string[] arguments =
        [
            $"-endpoint={cluster.Endpoint.Authority}", $"-load={load}", $"-callers={callers}", $"-seed={seed}",
            $"-duration={(long)duration.TotalMilliseconds}ms",
        ];
        return Process.Start(new ProcessStartInfo(_program, arguments) { RedirectStandardOutput = true })
            ?? throw new InvalidOperationException("The Go load generator did not start.");
    }
}
