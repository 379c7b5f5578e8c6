using HarmonyDB.Benchmarks.Links;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cost;

/// <summary>The <see cref="CostNode"/> processes of one build, in zones or else on loopback. The first leads.</summary>
internal sealed class CostCluster : IDisposable
{
    private const int MaxAttempts = 3;

    private readonly Zones? _zones;
    private readonly string _root;
    private readonly LineProcess[] _nodes;
    private WriteKind? _prepared;
    private string? _firstId;

    public CostCluster(
        Build build, int members, Zones? zones, string parent, string hocon, CancellationToken cancellationToken)
    {
        _zones = zones;
        _root = Directory.CreateDirectory(Path.Combine(parent, $"harmony-cost-{Guid.NewGuid():N}")).FullName;
        _nodes = [.. Enumerable.Range(0, members).Select(member => new LineProcess(
            [.. zones?.Wrapper(member) ?? [], .. build.Wrapper],
            cancellationToken,
            build.Program, CostNode.Verb, "--member", $"{member}", "--hocon", hocon,
            "--dir", Path.Combine(_root, $"{member}")))];
    }

    public LoadHost[] Hosts => [.. _nodes.Select(node => (LoadHost)node.MeasureAsync)];

    /// <summary>Replaces the database with a new one, unless it is ready for this kind of write.</summary>
    public async Task PrepareAsync(WriteKind kind)
    {
        if (_prepared == kind)
        {
            return;
        }

        string members = string.Join(' ', FreePorts.Take(_nodes.Length)
            .Select((port, host) => $"{_zones?.Network.PeerAddress(host) ?? "127.0.0.1"}:{port}"));
        _firstId = (await Task.WhenAll(_nodes.Select(node => node.AskAsync($"open {members}"))))[0];
        await MakeFirstLeadAsync();
        foreach ((LineProcess node, string load) in _nodes.Zip(kind.Loads))
        {
            await node.AskAsync($"prepare {load}");
        }

        _prepared = kind;
    }

    /// <summary>Runs a round as <see cref="WriteLoad"/> describes, and repeats it if there was an election.</summary>
    public async Task<CostRound> MeasureAsync(WriteKind kind, int seconds, int count)
    {
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            await PrepareAsync(kind);
            await MakeFirstLeadAsync();
            string term = await _nodes[0].AskAsync("term");
            double[] before = await CountAsync();
            double[][] loads = [];
            JitTime jit =
                await JitTime.DuringAsync(Hosts, async () => loads = await AskAllAsync($"write {seconds} {count}"));
            double[] after = await CountAsync();
            _prepared = kind.IsBulk ? null : kind;
            if (await _nodes[0].AskAsync("term") == term)
            {
                return new CostRound(
                    Writes: loads.Sum(load => load[0]),
                    Seconds: loads.Max(load => load[1]),
                    MedianMilliseconds: loads.Max(load => load[2]),
                    P99Milliseconds: loads.Max(load => load[3]),
                    Counts: [.. after.Zip(before, (end, start) => end - start)],
                    Jit: jit);
            }

            Console.WriteLine("The leader changed, so a measurement is discarded.");
        }

        throw new InvalidOperationException($"The leader changed in {MaxAttempts} measurements in a row.");
    }

    public void Dispose()
    {
        Array.ForEach(_nodes, node => node.Dispose());
        Directory.Delete(_root, recursive: true);
    }

    private Task MakeFirstLeadAsync() => Task.WhenAll(_nodes.Select(node => node.AskAsync($"hand-over {_firstId}")));

    private Task<double[][]> AskAllAsync(string line) => Task.WhenAll(_nodes.Select(node => node.MeasureAsync(line)));

    private async Task<double[]> CountAsync()
    {
        double[][] members = await AskAllAsync("counters");
        return [.. members[0].Select((_, counter) => members.Sum(member => member[counter]))];
    }
}
