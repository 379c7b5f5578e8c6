using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Partitions;

/// <summary>
/// Sends a node without a majority requests that it must reject, and others that it may serve. Each begins and ends
/// during the partition, so no response can depend on a quorum.
/// </summary>
internal sealed class LonelyNode
{
    /// <summary>
    /// How long a node waits for a leader and a quorum in this test (<c>harmony.limits.request-timeout</c>).
    /// </summary>
    public static readonly TimeSpan NodeDeadline = TimeSpan.FromSeconds(2);

    // A busy machine with two cores; without a deadline of its own the node would be silent until the client's. The
    // client waits for a leader until shortly before its own.
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ClientDeadline = NodeDeadline + Slack;
    private static readonly TimeSpan StepDownLimit = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // One late response may be a stall of the machine; a node without its own deadline is late every time.
    private const int Attempts = 3;

    private readonly ClusterProcesses _cluster;
    private readonly List<string> _problems = [];

    public LonelyNode(ClusterProcesses cluster, NodeProcess node)
    {
        _cluster = cluster;
        Node = node;
    }

    /// <summary>The node.</summary>
    public NodeProcess Node { get; }

    /// <summary>What it did that it must not.</summary>
    public IReadOnlyList<string> Problems => _problems;

    /// <summary>How long its slowest refusal took.</summary>
    public TimeSpan SlowestRefusal { get; private set; }

    /// <summary>How long it took after the cut until it no longer said that it leads.</summary>
    public TimeSpan SteppedDownAfter { get; private set; }

    /// <summary>Asks it.</summary>
    /// <param name="history">
    /// Where the write that it must not acknowledge is noted: it may come through after all, once the network is whole.
    /// </param>
    /// <param name="key">A key that no other client writes.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task AskAsync(WriteHistory history, string key, CancellationToken cancellationToken)
    {
        using var client = ClusterProcesses.Client(ClientDeadline, Node);
        await Task.WhenAll(
            MustRefuseAsync(
                "a linearizable read", _ => client.RangeAsync(Read(isSerializable: false), cancellationToken)),
            MustRefuseAsync("a write", attempt => WriteAsync(client, history, $"{key}/{attempt}", cancellationToken)),
            StepDownAsync(cancellationToken));
        try
        {
            await client.RangeAsync(Read(isSerializable: true), cancellationToken);
        }
        catch (EtcdException exception)
        {
            _problems.Add($"{Node.Name} refused a serializable read: {exception.Message}");
        }
    }

    private static RangeRequest Read(bool isSerializable) =>
        new() { Key = ByteString.CopyFromUtf8("lonely"), Serializable = isSerializable };

    private static async Task WriteAsync(
        EtcdClient client, WriteHistory history, string key, CancellationToken cancellationToken)
    {
        var value = $"value of {key}";
        history.Begin(key, value);
        try
        {
            var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
            history.Acknowledged(key, (await client.PutAsync(request, cancellationToken)).Header.Revision);
        }
        catch (EtcdException exception) when (!exception.MayHaveHappened)
        {
            history.Refused(key);
            throw;
        }
    }

    private async Task MustRefuseAsync(string what, Func<int, Task> ask, int attempt = 1)
    {
        var waited = Stopwatch.StartNew();
        try
        {
            await ask(attempt);
            _problems.Add($"{Node.Name} answered {what} without a quorum");
        }
        catch (EtcdException exception)
        {
            SlowestRefusal = waited.Elapsed > SlowestRefusal ? waited.Elapsed : SlowestRefusal;
            var isLate = exception.StatusCode == GrpcStatusCode.DeadlineExceeded
                || waited.Elapsed > NodeDeadline + Slack;
            if (isLate && attempt < Attempts)
            {
                await MustRefuseAsync(what, ask, attempt + 1);
            }
            else if (isLate)
            {
                _problems.Add(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Node.Name} refused {what} only after {waited.Elapsed.TotalSeconds:F1} s, "
                        + $"its deadline is {NodeDeadline.TotalSeconds} s: {exception.Message}"));
            }
        }
    }

    private async Task StepDownAsync(CancellationToken cancellationToken)
    {
        var waited = Stopwatch.StartNew();
        while (await _cluster.TryStatusAsync(Node, cancellationToken) is not { } status
            || status.Leader == status.Header.MemberId)
        {
            if (waited.Elapsed > StepDownLimit)
            {
                _problems.Add(
                    $"{Node.Name} still says that it leads, or nothing at all, {waited.Elapsed.TotalSeconds:F0} s "
                    + $"after it was cut off");
                break;
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        SteppedDownAfter = waited.Elapsed;
    }
}
