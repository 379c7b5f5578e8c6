using System.Diagnostics;
using System.Text;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Dataless;

/// <summary>
/// <c>dataless</c>: a node without data, with default settings, writes, reads, scans, watches and follows a stream
/// while the leader is killed or stopped again and again. No caller may see an error, a gap or a repetition.
/// </summary>
internal sealed class DatalessRun(IHarmonyDb database, CancellationToken stopping)
{
    private const int Writers = 16;
    private const int ScannedKeys = 2_000;

    private long _writes;
    private long _watched;
    private long _appended;
    private long _followed;
    private long _scans;

    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine($"dataless: the leader is killed or stopped {rounds} times, seed {seed}");
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions());
        await cluster.StartAsync(cancellationToken);
        IEnumerable<string> members =
            cluster.Nodes.Select(n => $$"""{ name = {{n.Name}}, raft-address = "{{cluster.RaftAddress(n)}}" }""");
        using var system = ActorSystem.Create("harmony", HarmonyConfig.ForRemoting(HarmonyConfig.Parse($$"""
            harmony.cluster.members = [{{string.Join(", ", members)}}]
            harmony.transport = {{Transports.Of(seed)}}
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            """)));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var run = new DatalessRun(HarmonyDb.Connect(system), stop.Token);
        Task<Task> ended = Task.WhenAny(await run.StartAsync());
        for (int round = 1; round <= rounds; round++)
        {
            NodeProcess leader = await cluster.LeaderAsync(cluster.Nodes, cancellationToken);
            if (round % 2 == 0)
            {
                SystemCommand.TryRun("kill", ["-TERM", $"{leader.ProcessId}"], out _);
                await leader.EndedAsync(cancellationToken);
            }
            else
            {
                leader.Kill();
            }

            await run.ProgressAsync(ended);
            leader.Start();
            long revision = (await run.PutAsync("round", round)).Header.Revision;
            await cluster.RevisionAppliedAsync(leader, revision, cancellationToken);
            Console.WriteLine(
                $"  {round}: {leader.Name} was {(round % 2 == 0 ? "stopped" : "killed")}; {run._writes} writes");
        }

        await run.ProgressAsync(ended);
        await stop.CancelAsync();
        var figures = new Figures();
        figures.Add("leaders-ended", rounds, "leaders");
        figures.Add("writes-read-back", run._writes, "writes");
        figures.Add("events-watched", run._watched, "events");
        figures.Add("events-followed", run._followed, "events");
        figures.Add("scans", run._scans, "scans");
        figures.Print(Console.Out);
        Console.WriteLine("ok: no caller saw an error, a gap or a repetition");
        return 0;
    }

    private static byte[] Key(string text) => Encoding.UTF8.GetBytes(text);

    private static void Expect(long expected, long actual, string what) =>
        _ = expected == actual ? 0 : throw new InvalidOperationException($"{what}: expected {expected}, got {actual}.");

    private Task<PutResult> PutAsync(string key, long value) => database.PutAsync(Key(key), Key($"{value}"), stopping);

    private async Task<Task[]> StartAsync()
    {
        PutResult[] filled = await Task.WhenAll(
            Enumerable.Range(0, ScannedKeys).Select(i => PutAsync($"scan/{i:D5}", i)));
        long revision = filled.Max(put => put.Header.Revision);
        return [.. Enumerable.Range(0, Writers)
            .Select(WriteAsync), WatchAsync(revision + 1), ScanAsync(), AppendAsync(), FollowAsync()];
    }

    // Waits until every kind of caller has got further than it was, and the readers have all that was written by then.
    private async Task ProgressAsync(Task<Task> ended)
    {
        (long writes, long appended, long scans) = (_writes + (10 * Writers), _appended + 2, _scans + 1);
        var waited = Stopwatch.StartNew();
        while (Volatile.Read(ref _watched) < writes || Volatile.Read(ref _followed) < appended
            || Volatile.Read(ref _scans) < scans)
        {
            if (ended.IsCompleted || waited.Elapsed > TimeSpan.FromMinutes(1))
            {
                await (ended.IsCompleted ? ended.Result : Task.CompletedTask);
                throw new InvalidOperationException("A caller has ended, or makes no progress.");
            }

            await Task.Delay(10, stopping);
        }
    }

    // A key's version counts the puts that were applied.
    private async Task WriteAsync(int writer)
    {
        for (long count = 1; ; count++)
        {
            await PutAsync($"write/{writer}", count);
            Expect(
                count,
                (await database.GetAsync(Key($"write/{writer}"), cancellationToken: stopping))!.Version,
                "A version");
            Interlocked.Increment(ref _writes);
            await Task.Delay(10, stopping);
        }
    }

    private async Task WatchAsync(long revision)
    {
        var everything = new WatchRequest(new byte[] { 0 }, new byte[] { 0 }) { StartRevision = revision };
        await foreach (WatchEvent next in database.WatchAsync(everything, stopping)
            .SelectMany(response => response.Events))
        {
            Expect(revision++, next.Revision, "The revision of an event");
            Interlocked.Increment(ref _watched);
        }
    }

    private async Task ScanAsync()
    {
        for (var request = new ScanRequest(Key("scan/"), Key("scan0")) { PageKeysMaximum = 50 };
            ;
            Interlocked.Increment(ref _scans))
        {
            long count = 0;
            await foreach (ScanPage page in database.ScanPagesAsync(request, stopping))
            {
                Expect(count, long.Parse(page.KeyValues[0].Value.Span, provider: null), "The start of a page");
                count += page.KeyValues.Count;
                await Task.Delay(10, stopping);
            }

            Expect(ScannedKeys, count, "The length of a scan");
        }
    }

    private async Task AppendAsync()
    {
        for (long number = 1; ; number++)
        {
            AppendResult result = await database.Streams()
                .AppendAsync(new("stream", [new(number, new byte[200])]), stopping);
            Expect(number, result.Succeeded ? result.Position : -1, "The position of an append");
            Volatile.Write(ref _appended, number);
            await Task.Delay(10, stopping);
        }
    }

    private async Task FollowAsync()
    {
        await foreach (StoredEvent next in database.Streams().ReadAsync(new() { Follow = true }, stopping)
            .SelectMany(page => page))
        {
            Expect(Interlocked.Increment(ref _followed), next.Position, "The position of an event");
        }
    }
}
