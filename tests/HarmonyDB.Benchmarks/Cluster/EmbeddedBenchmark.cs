using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using Akka.Configuration;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Client;
using HarmonyDB.Server;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>embedded</c>: this process embeds one node of three and makes it the leader, the other two are processes of their
/// own; clients in this process put, beside etcd's put-1000, and read linearizably by the leader's lease.
/// </summary>
internal sealed class EmbeddedBenchmark(EmbeddedBenchmarkOptions options)
{
    private const int Keys = 100_000;
    private const int KeyBytes = 16;
    private const int ReadsBetweenLooks = 256;
    private static readonly TimeSpan ReadyTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly byte[] _value = new byte[options.ValueBytes];

    /// <summary>Runs it.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        new Random(1).NextBytes(_value);
        var etcdVersion = options.HasPeer ? EtcdServers.TryVersion() : null;
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"one node of three in this process, {Environment.ProcessorCount} processors, {options.InFlight} puts of "
                + $"{options.ValueBytes} bytes in flight, {options.Readers} threads that read"));
        Console.WriteLine(etcdVersion ?? "without etcd: nothing is compared");
        await using var others = new ClusterProcesses(
            new ClusterProcessesOptions { ExtraConfiguration = "harmony.raft.lease-reads = on" });
        await using var node = await StartAsync(others, cancellationToken);
        await using var etcd = new EtcdServers();
        if (etcdVersion is not null)
        {
            await etcd.StartAsync(cancellationToken);
            etcd.Pause();
        }

        int[] otherProcesses = [.. others.Nodes.Skip(1).Select(n => n.ProcessId)];
        var puts = new List<double>();
        var reads = new List<double>();
        var ratios = new List<double>();
        await PutAsync(node.Database, TimeSpan.Zero, Keys, cancellationToken);
        await PutAsync(node.Database, LoadRun.WarmUpDuration, Keys, cancellationToken);
        for (var round = 1; round <= options.Rounds; round++)
        {
            puts.Add(await PutAsync(node.Database, options.Duration, Keys, cancellationToken));

            // Not on a thread of the pool, which it would block: there are two of them, and the node's timers need one.
            reads.Add(await Task.Factory.StartNew(
                () => Read(node.Database, cancellationToken), cancellationToken, TaskCreationOptions.LongRunning,
                TaskScheduler.Default));
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture, $"  round {round}: {puts[^1]:F0} puts/s, {reads[^1]:F0} lease reads/s"));
            if (etcdVersion is not null)
            {
                ProcessTimes.Signal("STOP", otherProcesses);
                await etcd.ResumeAsync(cancellationToken);
                var load = new Workload
                {
                    Templates = [RequestTemplate.Put(_value)],
                    Keys = Keys,
                    InFlight = options.InFlight,
                };
                if (round == 1)
                {
                    LoadRun.WarmUp(etcd, load);
                }

                var theirs = LoadRun.Measure(etcd, load, options.Duration, round);
                etcd.Pause();
                ProcessTimes.Signal("CONT", otherProcesses);
                ratios.Add(puts[^1] / theirs.PerSecond);
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"           etcd {theirs.PerSecond:F0} puts/s over gRPC"));
                await LeadAsync(node, others, cancellationToken);
            }
        }

        return Report(puts, reads, ratios);
    }

    private int Report(List<double> puts, List<double> reads, List<double> ratios)
    {
        var figures = new Figures();
        if (ratios.Count > 0)
        {
            figures.Add("embedded-put", Quantile.Median(ratios), "ratio");
        }

        figures.Add("embedded-put-per-second", Quantile.Median(puts), "puts/s");
        figures.Add("embedded-lease-read", Quantile.Median(reads), "reads/s");
        return ClusterFigure.Report(figures, options.Check);
    }

    private static async Task<HarmonyNode> StartAsync(ClusterProcesses others, CancellationToken cancellationToken)
    {
        foreach (var other in others.Nodes.Skip(1))
        {
            other.Start();
        }

        // Its log would be about its peers, which are suspended while etcd is measured.
        var configuration = ConfigurationFactory.ParseString("akka.loglevel = OFF")
            .WithFallback(ConfigurationFactory.ParseString(
                await File.ReadAllTextAsync(others.Nodes[0].ConfigurationFile, cancellationToken)));
        var node = await HarmonyNode.StartAsync(configuration, cancellationToken);
        try
        {
            await LeadAsync(node, others, cancellationToken);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    // Moves the leadership here, and waits until the lease is there too.
    private static async Task LeadAsync(HarmonyNode node, ClusterProcesses others, CancellationToken cancellationToken)
    {
        using var client = new HarmonyDbClient(
            new EtcdClientOptions { Endpoints = [.. others.Nodes.Select(n => n.Endpoint.Authority)] });
        var waited = Stopwatch.StartNew();
        while (true)
        {
            var status = await node.Database.StatusAsync(cancellationToken);
            if (status.Role == "Leader")
            {
                await node.Database.ReadAsync(
                    "k"u8.ToArray(), 0, static (_, state) => state, ReadConsistency.Linearizable, cancellationToken);
                return;
            }

            if (waited.Elapsed > ReadyTimeout)
            {
                throw new TimeoutException(
                    $"This process's node was to lead, and is {status.Role} after {ReadyTimeout.TotalSeconds:F0} s.");
            }

            if (status.Leader != 0)
            {
                try
                {
                    await client.MoveLeaderAsync(status.Header.MemberId, cancellationToken);
                }
                catch (HarmonyException)
                {
                    // The leader failed, or another transfer is in progress; the status will show which.
                    await Task.Delay(PollInterval, cancellationToken);
                }
            }

            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    // For a time, or, without one, each key once.
    private async Task<double> PutAsync(
        IHarmonyDb database, TimeSpan duration, int keys, CancellationToken cancellationToken)
    {
        var next = 0;
        var began = Stopwatch.GetTimestamp();
        long acknowledged = 0;
        async Task ClientAsync(Random random)
        {
            var key = new byte[KeyBytes];
            while (duration > TimeSpan.Zero
                ? Stopwatch.GetElapsedTime(began) < duration
                : Volatile.Read(ref next) < keys)
            {
                var number = Interlocked.Increment(ref next) - 1;
                WriteKey(key, duration > TimeSpan.Zero ? random.Next(keys) : number % keys);
                await database.PutAsync(new PutRequest(key, _value), cancellationToken);
                Interlocked.Increment(ref acknowledged);
            }
        }

        await Task.WhenAll(Enumerable.Range(0, options.InFlight)
            .Select(seed => Task.Run(() => ClientAsync(new Random(seed)), cancellationToken)));
        return acknowledged / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }

    private double Read(IHarmonyDb database, CancellationToken cancellationToken)
    {
        var counts = new long[options.Readers];
        var began = Stopwatch.GetTimestamp();
        Exception? failure = null;
        var threads = Enumerable.Range(0, options.Readers).Select(reader => new Thread(() =>
        {
            try
            {
                counts[reader] = ReadUntil(database, began, reader, cancellationToken);
            }
            catch (Exception e) when (e is HarmonyException or InvalidOperationException or OperationCanceledException)
            {
                failure = e;
            }
        })).ToList();
        threads.ForEach(t => t.Start());
        threads.ForEach(t => t.Join());
        return failure is null
            ? counts.Sum() / Stopwatch.GetElapsedTime(began).TotalSeconds
            : throw new InvalidOperationException($"A read failed: {failure.Message}", failure);
    }

    private long ReadUntil(IHarmonyDb database, long began, int seed, CancellationToken cancellationToken)
    {
        var key = new byte[KeyBytes];
        var random = new Random(seed);
        long count = 0;
        while (Stopwatch.GetElapsedTime(began) < options.Duration)
        {
            for (var i = 0; i < ReadsBetweenLooks; i++)
            {
                WriteKey(key, random.Next(Keys));
                var read = database.ReadAsync(
                    key, 0, static (entry, _) => entry.Value.Length, ReadConsistency.Linearizable, cancellationToken);

                // By the lease it ends on this thread, before it returns; when the lease ran out a quorum is asked.
                var length = read.IsCompletedSuccessfully ? read.Result : read.AsTask().GetAwaiter().GetResult();
                count += length == options.ValueBytes
                    ? 1
                    : throw new InvalidOperationException(
                        $"A value has {length} bytes instead of {options.ValueBytes}.");
            }
        }

        return count;
    }

    private static void WriteKey(Span<byte> key, int number)
    {
        key.Clear();
        BinaryPrimitives.WriteInt32BigEndian(key[^sizeof(int)..], number);
        key[0] = (byte)'k';
    }
}

/// <summary>How to measure.</summary>
/// <param name="Duration">Of each measurement.</param>
/// <param name="Rounds">Of both, in turn.</param>
/// <param name="ValueBytes">Bytes of each value.</param>
/// <param name="InFlight">Puts at a time.</param>
/// <param name="Readers">Threads that read.</param>
/// <param name="HasPeer">Whether etcd is measured beside.</param>
/// <param name="Check">Whether a missed limit is a failure.</param>
internal sealed record EmbeddedBenchmarkOptions(
    TimeSpan Duration, int Rounds, int ValueBytes, int InFlight, int Readers, bool HasPeer, bool Check);
