using System.Net.Sockets;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Faults.Platform;

[Trait("Speed", "Slow")]
public sealed class OpenFileLimitTests
{
    [SkippableFact(Timeout = 120_000)]
    public async Task S4_MoreConnectionsThanTheProcessMayHaveFiles_AreRefused_AndTheNodeServesOn()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs Linux's limit of open files.");
        }

        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions
        {
            Nodes = 1,
            Wrapper = _ => ["/bin/sh", "-c", "ulimit -n 600; exec \"$@\"", "sh"],
        });
        await cluster.StartAsync(CancellationToken.None);
        var node = cluster.Nodes[0];
        using var client = ClusterProcesses.Client(TimeSpan.FromMinutes(1), node);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("key") };
        var before = await client.PutAsync(put);
        var flood = Enumerable.Range(0, 700).Select(_ => new Socket(SocketType.Stream, ProtocolType.Tcp)).ToList();
        try
        {
            foreach (Socket socket in flood)
            {
                // With a request it is not idle, so only the limit can close it. Any of them may be admitted first.
                await socket.ConnectAsync(node.Host, node.ClientPort);
                Request(socket);
            }

            // HTTP/1.1 may also use the 16 connections that are reserved for probes.
            Assert.InRange(flood.Count(GetsResponse), 1, 88 + 16);
            Assert.Equal(before.Header.Revision + 1, (await client.PutAsync(put)).Header.Revision);
            Assert.Contains(
                "limit is 600, so the node accepts 88 connections",
                await File.ReadAllTextAsync(node.LogFile),
                StringComparison.Ordinal);
        }
        finally
        {
            flood.ForEach(socket => socket.Dispose());
        }
    }

    private static void Request(Socket socket) =>
        socket.Send("GET /version HTTP/1.1\r\nHost: node\r\n\r\n"u8, SocketFlags.None, out _);

    // False if the node has closed the connection instead.
    private static bool GetsResponse(Socket socket)
    {
        Assert.True(socket.Poll(TimeSpan.FromMinutes(1), SelectMode.SelectRead));
        return socket.Available > 0;
    }
}
