using System.Globalization;
using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Faults.FullScans;

/// <summary>Many clients that scan the whole keyspace at once, against a node in its own process.</summary>
[Trait("Speed", "Slow")]
public sealed class FullScanTests
{
    private const int Clients = 100;
    private const int Values = 48;
    private const int ValueBytes = 1 << 20;
    private const long MemoryMaximum = 512L << 20;

    [SkippableFact]
    public async Task S1_AHundredClientsReadEverythingAtOnce_TheNodeStaysBelow512MiB()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs Linux: it reads the node's memory from /proc.");
        }

        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions { Nodes = 1 });
        await cluster.StartAsync(CancellationToken.None);
        var node = cluster.Nodes[0];
        EtcdClient[] clients = [.. Enumerable.Range(0, Clients)
            .Select(_ => ClusterProcesses.Client(TimeSpan.FromMinutes(3), node))];
        try
        {
            for (var i = 0; i < Values; i++)
            {
                await clients[0].PutAsync(new PutRequest
                {
                    Key = ByteString.CopyFromUtf8($"k{i:d3}"),
                    Value = ByteString.CopyFrom(new byte[ValueBytes]),
                });
            }

            // Connect before the node is under load.
            await Task.WhenAll(
                clients.Select(c => c.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("none") })));

            // 4.7 GiB in all. Every client is served.
            await Task.WhenAll(clients.Select(ReadEverythingAsync));

            Assert.InRange(PeakBytes(node.ProcessId), 1, MemoryMaximum);
        }
        finally
        {
            Array.ForEach(clients, c => c.Dispose());
        }
    }

    private static async Task ReadEverythingAsync(EtcdClient client)
    {
        var all = new RangeRequest { Key = ByteString.CopyFromUtf8("k"), RangeEnd = ByteString.CopyFromUtf8("l") };
        Assert.Equal(Values, (await client.RangeAsync(all)).Kvs.Count);
    }

    // The peak resident memory of the process, including mapped files (proc(5)).
    private static long PeakBytes(int processId)
    {
        var line = File.ReadLines($"/proc/{processId}/status")
            .First(l => l.StartsWith("VmHWM:", StringComparison.Ordinal));
        return long.Parse(
            line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
            CultureInfo.InvariantCulture) << 10;
    }
}
