using System.Diagnostics;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// Compacts periodically while clients run, every other time up to the newest revision, which must not affect a watcher
/// that keeps up. It watches everything from the start, so that the checkers have the compacted history.
/// </summary>
internal sealed class Compactor : IAsyncDisposable
{
    private const int RevisionsKept = 2_500;
    private static readonly TimeSpan IntervalMaximum = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    private readonly MemberList _members;
    private readonly Random _random;
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<KeyEvent> _events = [];
    private readonly Task _task;
    private long _next = RevisionHistory.Empty + 1;

    /// <summary>Starts it.</summary>
    public Compactor(MemberList members, int seed)
    {
        _members = members;
        _random = new Random(seed);
        _task = Task.Run(RunAsync);
    }

    /// <summary>
    /// The newest revision that it asked to compact to; 0 for none. Events from there on are still with the members.
    /// </summary>
    public long Revision { get; private set; }

    /// <summary>How many compactions were acknowledged.</summary>
    public int Count { get; private set; }

    /// <summary>A response that a watcher that keeps up must never receive; null if there was none.</summary>
    public string? Complaint { get; private set; }

    /// <summary>The events that members may have no more. To be read once it has stopped.</summary>
    public IEnumerable<KeyEvent> Compacted => _events.TakeWhile(e => e.Revision < Revision);

    /// <summary>Lets it finish the call it is at.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await _task;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stopping.Dispose();
    }

    private async Task RunAsync()
    {
        using var client = new ClusterClient(_members, 0, stays: false, Timeout);
        while (!_stopping.IsCancellationRequested && Complaint is null)
        {
            try
            {
                await FollowAsync(client);
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                // As it was meant to.
            }
            catch (EtcdException)
            {
                // No node to begin with.
                await Task.Delay(RetryInterval);
            }
        }
    }

    private async Task FollowAsync(ClusterClient client)
    {
        var request = new WatchCreateRequest
        {
            Key = ClusterClient.Bytes(TestKeys.All.Key),
            RangeEnd = ClusterClient.Bytes(TestKeys.All.End),
            StartRevision = _next,
        };
        var due = Due();

        // One client for as long as it watches: asking for it again after the members changed disposes the one that the
        // watch goes through.
        var nodes = _members.Nodes;
        var current = client.Current;
        await foreach (var response in current.WatchAsync(request, _stopping.Token))
        {
            if (response.Canceled)
            {
                // Only this class compacts, and never beyond the events that it has received.
                Complaint =
                    $"the watch of who compacts was canceled at revision {_next}, "
                    + $"compacted {response.CompactRevision}: {response.CancelReason}";
                return;
            }

            _events.AddRange(response.Events.Select(KeyEvent.From));
            _next = response.Events.Count > 0 ? response.Events[^1].Kv.ModRevision + 1 : _next;
            if (Stopwatch.GetTimestamp() >= due)
            {
                await CompactAsync(current, _random.Next(2) == 0 ? _next - 1 : _next - RevisionsKept);
                due = Due();
            }

            if (nodes != _members.Nodes)
            {
                // It continues with the current members.
                return;
            }
        }
    }

    private long Due() =>
        Stopwatch.GetTimestamp() + (long)(IntervalMaximum.TotalSeconds * _random.NextDouble() * Stopwatch.Frequency);

    private async Task CompactAsync(EtcdClient client, long revision)
    {
        if (revision <= Math.Max(Revision, RevisionHistory.Empty))
        {
            return;
        }

        Revision = revision;
        try
        {
            await client.CompactAsync(new CompactionRequest { Revision = revision });
            Count++;
        }
        catch (EtcdException)
        {
            // It may have happened or not; what it would have taken is here.
        }
    }
}
