using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// Watchers. Some watch everything from the beginning of the run to its end; others watch this or that, from now or
/// from the past, and make way for another after a while. Each breaks its connection now and then and resumes at
/// another member, after its last event. Between that, the client itself fails over when a connection is lost.
/// </summary>
internal sealed class WatchClients : IAsyncDisposable
{
    private const int Lasting = 3;
    private const int Passing = 6;
    private const int PastRevisions = 2_000;
    private static readonly TimeSpan LifeMaximum = TimeSpan.FromSeconds(40);
    private static readonly TimeSpan ConnectionMaximum = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly MemberList _members;
    private readonly DataClients _data;
    private readonly LeaseClients _leases;
    private readonly Lock _gate = new();
    private readonly List<WatchRecord> _watches = [];
    private readonly HashSet<WatchRecord> _running = [];
    private readonly CancellationTokenSource _lastLives = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _tasks = [];

    /// <summary>Starts them.</summary>
    public WatchClients(MemberList members, DataClients data, LeaseClients leases, int seed)
    {
        _members = members;
        _data = data;
        _leases = leases;
        for (var i = 0; i < Lasting + Passing; i++)
        {
            var number = i;
            _tasks.Add(Task.Run(() => RunAsync(number, new Random(seed + number))));
        }
    }

    /// <summary>What each received; to be read once they have stopped.</summary>
    public IReadOnlyList<WatchRecord> Watches => _watches;

    /// <summary>Those that watched until they were stopped.</summary>
    public IReadOnlySet<WatchRecord> Running => _running;

    /// <summary>Waits until each active watcher has received the last of its events up to a revision.</summary>
    /// <param name="history">All events.</param>
    /// <param name="longest">The timeout; a watcher that is still behind then fails the later check.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public async Task CatchUpAsync(RevisionHistory history, TimeSpan longest, CancellationToken cancellationToken)
    {
        await _lastLives.CancelAsync();
        var waited = Stopwatch.StartNew();
        while (waited.Elapsed < longest && Behind(history))
        {
            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <summary>Stops them.</summary>
    public async Task StopAsync()
    {
        await _lastLives.CancelAsync();
        await _stopping.CancelAsync();
        await Task.WhenAll(_tasks);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stopping.Dispose();
        _lastLives.Dispose();
    }

    private static long LastIn(RevisionHistory history, KeyRange range)
    {
        var revision = history.Last;
        while (revision > RevisionHistory.Empty && !history.At(revision).Any(e => range.Contains(e.Key)))
        {
            revision--;
        }

        return revision;
    }

    private bool Behind(RevisionHistory history)
    {
        lock (_gate)
        {
            return _running.Any(w => w.NextRevision <= LastIn(history, w.Range));
        }
    }

    private async Task RunAsync(int number, Random random)
    {
        var first = RevisionHistory.Empty + 1;
        for (var life = 0; !_stopping.IsCancellationRequested; life++)
        {
            var lasts = number < Lasting;
            var watch = Draw(
                string.Create(CultureInfo.InvariantCulture, $"{number}.{life}"), lasts ? first : null, random);
            lock (_gate)
            {
                _watches.Add(watch);
                _running.Add(watch);
            }

            var ends = lasts
                ? long.MaxValue
                : Stopwatch.GetTimestamp()
                    + (long)(LifeMaximum.TotalSeconds * random.NextDouble() * Stopwatch.Frequency);

            // Once the run ends, each active watcher continues until it has seen everything.
            while (!_stopping.IsCancellationRequested && watch.Lost is null
                && (_lastLives.IsCancellationRequested || Stopwatch.GetTimestamp() < ends))
            {
                await ConnectAsync(watch, random);
            }

            if (_stopping.IsCancellationRequested)
            {
                return;
            }

            first = watch.Lost?.Oldest ?? first;
            lock (_gate)
            {
                _running.Remove(watch);
            }
        }
    }

    // One that lasts watches everything from a given revision on.
    private WatchRecord Draw(string name, long? first, Random random)
    {
        var start = random.Next(2) == 0
            ? 0
            : random.NextInt64(
                Math.Max(RevisionHistory.Empty + 1, _data.LastRevision - PastRevisions), _data.LastRevision + 2);
        var range = random.Next(5) switch
        {
            _ when first is not null => TestKeys.All,
            0 => TestKeys.All,
            1 => TestKeys.AllRegisters,
            2 => TestKeys.AllAccounts,
            3 => TestKeys.AllLeases,
            _ => TestKeys.RegisterRange(random.Next(TestKeys.Registers)),
        };
        return new WatchRecord(name, range, first ?? start, withPrevious: random.Next(2) == 0);
    }

    private async Task ConnectAsync(WatchRecord watch, Random random)
    {
        using var client = new ClusterClient(
            _members, random.Next(_members.Nodes.Count), stays: random.Next(2) == 0, Timeout);
        using var breaking = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        breaking.CancelAfter(ConnectionMaximum * random.NextDouble());
        var request = new WatchCreateRequest
        {
            Key = ClusterClient.Bytes(watch.Range.Key),
            RangeEnd = ClusterClient.Bytes(watch.Range.End),
            StartRevision = watch.NextRevision,
            PrevKv = watch.WithPrevious,
            ProgressNotify = random.Next(2) == 0,
            Fragment = random.Next(2) == 0,
        };
        try
        {
            await foreach (var response in client.Current.WatchAsync(request, breaking.Token))
            {
                Note(watch, response);
            }
        }
        catch (OperationCanceledException) when (breaking.IsCancellationRequested)
        {
            // As it was meant to.
        }
        catch (EtcdException)
        {
            // No node to begin with: the next connection may find one.
            await Task.Delay(PollInterval);
        }
    }

    private void Note(WatchRecord watch, WatchResponse response)
    {
        if (response.Canceled && response.CompactRevision > 0)
        {
            watch.Lose(response.CompactRevision, Stopwatch.GetTimestamp());
        }
        else if (response.Canceled)
        {
            watch.Complaint ??= $"it was canceled, {response.CancelReason}, compacted {response.CompactRevision}";
        }
        else if (response.Created)
        {
            watch.Connected(response.Header.Revision);
        }
        else
        {
            var now = Stopwatch.GetTimestamp();
            KeyEvent[] events = [.. response.Events.Select(KeyEvent.From)];
            watch.Add(response.Header.Revision, isProgress: events.Length == 0, events, now);
            foreach (var deleted in events.Where(e => e.IsDelete))
            {
                _leases.Miss(deleted.Key, now);
            }
        }
    }
}
