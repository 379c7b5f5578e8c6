using System.Diagnostics;
using HarmonyDB.Benchmarks.Projections;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>A process of the benchmark <c>cost</c>. It stays warm as a member of one database after another.</summary>
internal sealed class CostNode(Arguments arguments, Counters counters)
{
    public const string Verb = "cost-node";

    private static readonly byte[] Key = "/cost"u8.ToArray();

    private readonly int _member = arguments.Number("--member", 0, 0, 2);
    private readonly string _directory = arguments.Options["--dir"];
    private IHost? _host;
    private WriteLoad _load = WriteLoads.Idle;

    private IHarmonyDb Database => HarmonyDb.Connect(_host!.GetSystem()).WithTimeout(TimeSpan.FromMinutes(1));

    /// <summary>Obeys its input until that ends.</summary>
    public static async Task<int> RunAsync(Arguments arguments)
    {
        using var counters = new Counters();
        var node = new CostNode(arguments, counters);
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            Console.WriteLine($"@{await node.ObeyAsync(line.Split(' '))}");
        }

        return 0;
    }

    private async Task<object?> ObeyAsync(string[] command)
    {
        switch (command)
        {
            case ["open", .. var members]:
                await CloseAsync();
                _host = await ProjectionNode.StartHostAsync(_member, members, _directory, arguments.Options["--hocon"]);
                return (await CatchUpAsync()).Header.MemberId;
            case ["prepare", .. var load]:
                _load = await new WriteLoads(_host!.GetSystem(), Database, _member).PrepareAsync(load);
                return null;
            case ["hand-over", var successor]:
                await HandOverAsync(ulong.Parse(successor, provider: null));
                return null;
            case ["term"]:
                return (await CatchUpAsync()).Header.RaftTerm;
            case ["write", var seconds, var count]:
                return string.Join(
                    ' ', await WriteAsync(int.Parse(seconds, provider: null), int.Parse(count, provider: null)));
            case ["counters"]:
                // The members have the same entries, so one counts them.
                NodeStatus status = await CatchUpAsync();
                return string.Join(' ', counters.Read(_member == 0 ? status.CommitIndex : 0));
            case [JitTime.Command]:
                return Environment.ProcessId;
            default:
                throw new FormatException($"'{string.Join(' ', command)}' is no command.");
        }
    }

    private async Task CloseAsync()
    {
        if (_host is not null)
        {
            await _host.StopAsync();
            _host.Dispose();
            (_host, _load) = (null, WriteLoads.Idle);
            Directory.Delete(_directory, recursive: true);
            GC.Collect();
        }
    }

    // A linearizable read waits until this member has applied all that is committed.
    private async Task<NodeStatus> CatchUpAsync()
    {
        await Database.GetAsync(Key);
        return await Database.StatusAsync();
    }

    private async Task HandOverAsync(ulong successor)
    {
        NodeStatus status = await CatchUpAsync();
        if (status.Leader == status.Header.MemberId && status.Leader != successor)
        {
            await Database.MoveLeaderAsync(successor);
        }
    }

    private async Task<double[]> WriteAsync(int seconds, int count)
    {
        long started = Stopwatch.GetTimestamp();
        (long writes, double[] times) = await _load(TimeSpan.FromSeconds(seconds), count);
        double took = Stopwatch.GetElapsedTime(started).TotalSeconds;
        return times is []
            ? [writes, took, double.NaN, double.NaN]
            : [writes, took, Quantile.Median(times), Quantile.Of(times, 0.99)];
    }
}
