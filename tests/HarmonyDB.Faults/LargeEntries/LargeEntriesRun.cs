using System.Diagnostics;
using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.LargeEntries;

/// <summary>
/// <c>large-entries</c>: a node with 512 MiB of private memory applies each command whose work is not bounded by its
/// size, to all of its keys. It is killed meanwhile, so it applies the command again in replay. Readers must see all
/// keys or none.
/// </summary>
internal sealed class LargeEntriesRun(
    int keys, NodeProcess node, IHarmonyDb database, CancellationToken cancellationToken)
{
    private const long Lease = 7;
    private const int KeysPerTxn = 128;

    private static readonly DeleteRangeRequest All = new("k"u8.ToArray(), "l"u8.ToArray());

    private long _loadedRevision;

    public static async Task<int> RunAsync(int keys, CancellationToken cancellationToken)
    {
        Console.WriteLine($"large-entries: {keys} keys, under an RLIMIT_DATA of 512 MiB");
        if (!SystemCommand.TryRun("prlimit", ["--version"], out _))
        {
            return Skip.Because("large-entries needs prlimit");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(TimeSpan.FromSeconds(300 + (keys / 2_000)));
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions
        {
            Nodes = 1,

            // Thread stacks count against this limit in full, unlike against a container's.
            Wrapper = _ => ["prlimit", $"--data={512 << 20}", $"--stack={2 << 20}"],
            ExtraConfiguration = "harmony { limits.request-timeout = 10m, log.retain-bytes = 1MiB }",
        });
        await cluster.StartAsync(deadline.Token);
        NodeProcess node = cluster.Nodes[0];
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [node.Endpoint.ToString()],
            RequestTimeout = TimeSpan.FromMinutes(10),

            // A write must fail when its node is killed. A session would wait for the restart, and repeat it.
            UseSession = false,
        });
        await new LargeEntriesRun(keys, node, client, deadline.Token).RunAsync();
        Console.WriteLine("ok: every command was applied atomically, within the limit");
        return 0;
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"k{number:d9}");

    private static void Copy(string from, string to)
    {
        if (!SystemCommand.TryRun("sh", ["-c", "rm -rf \"$1\" && cp -a \"$0\" \"$1\"", from, to], out string output))
        {
            throw new InvalidOperationException($"The data directory was not copied: {output}");
        }
    }

    private async Task RunAsync()
    {
        await LoadAsync();
        _loadedRevision = (await database.StatusAsync(cancellationToken)).Header.Revision;
        node.Kill();
        string loaded = node.DataFolder + ".loaded";
        Copy(node.DataFolder, loaded);

        // Compares all keys, counts them, and asks for what it deletes.
        var txn = new TxnRequest
        {
            Compares = [TxnCompare.Lease(All.Key, TxnCompareResult.Equal, Lease) with { RangeEnd = All.RangeEnd }],
            Success = [new RangeRequest(All.Key, All.RangeEnd), All with { PreviousKeyValues = true }],
        };
        (string Name, Func<Task> Send)[] commands =
        [
            ("range delete", () => database.DeleteRangeAsync(All, cancellationToken)),
            ("transaction", () => database.TxnAsync(txn, cancellationToken)),
            ("lease revocation", () => database.RevokeLeaseAsync(Lease, cancellationToken)),
        ];
        foreach ((string name, Func<Task> send) in commands)
        {
            node.Kill();
            Copy(loaded, node.DataFolder);
            node.Start();
            await DeleteAcrossCrashAsync(name, send);
        }

        await CompactAsync();
    }

    private async Task LoadAsync()
    {
        await database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromDays(1)) { Id = Lease }, cancellationToken);
        var options = new ParallelOptions { MaxDegreeOfParallelism = 32, CancellationToken = cancellationToken };
        byte[] value = new byte[100];
        await Parallel.ForEachAsync(Enumerable.Range(0, keys).Chunk(KeysPerTxn), options, async (numbers, token) =>
        {
            TxnOperation[] puts = [.. numbers.Select(number => new PutRequest(Key(number), value) { Lease = Lease })];
            await database.TxnAsync(new TxnRequest { Success = puts }, token);
        });

        // After a compaction a delete has the most to do: it copies each value into the history.
        await CompactAsync();
    }

    private async Task CompactAsync()
    {
        var took = Stopwatch.StartNew();
        long revision = (await database.StatusAsync(cancellationToken)).Header.Revision;
        await database.CompactAsync(new CompactRequest(revision) { Physical = true }, cancellationToken);
        Console.WriteLine($"  compaction: {took.Elapsed.TotalSeconds:F1} s");
    }

    private async Task DeleteAcrossCrashAsync(string name, Func<Task> send)
    {
        await WaitForAsync(keys);
        Task sent = send();
        await Task.WhenAny(sent, Task.Delay(TimeSpan.FromMilliseconds(500 + (keys / 5_000)), cancellationToken));
        bool isInterrupted = !sent.IsCompleted;
        await CountAsync(ReadConsistency.Serializable);
        node.Kill();
        await sent.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        var took = Stopwatch.StartNew();
        node.Start();
        await WaitForAsync(0);
        Console.WriteLine(
            $"  {name}: killed {(isInterrupted ? "during" : "after")} it; restart and replay took "
            + $"{took.Elapsed.TotalSeconds:F1} s");
    }

    private async Task WaitForAsync(long count)
    {
        while (await CountAsync(count == 0 ? ReadConsistency.Serializable : ReadConsistency.Linearizable) != count)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500), cancellationToken);
        }
    }

    // Null while the node does not respond, or still replays the load from its last checkpoint.
    private async Task<long?> CountAsync(ReadConsistency consistency)
    {
        if (node.HasEnded)
        {
            throw new InvalidOperationException($"The node has ended:\n{node.LastOutput()}");
        }

        try
        {
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            patience.CancelAfter(TimeSpan.FromSeconds(10));
            var request = new RangeRequest(All.Key, All.RangeEnd) { CountOnly = true, Consistency = consistency };
            RangeResult read = await database.RangeAsync(request, patience.Token);
            return read.Header.Revision < _loadedRevision ? null
                : read.Count == 0 || read.Count == keys ? read.Count
                : throw new InvalidOperationException($"A read saw {read.Count} keys.");
        }
        catch (Exception e) when (e is HarmonyException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }
}
