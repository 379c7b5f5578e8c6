using System.Collections.Concurrent;
using System.Diagnostics;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// Clients that take leases, keep them alive for a while, let them go, and watch them end, until they are stopped.
/// </summary>
internal sealed class LeaseClients : IAsyncDisposable
{
    private const int Clients = 4;
    private const int TimeToLiveMinimum = 2;
    private const int TimeToLiveMaximum = 3;
    private const int RenewalsMaximum = 4;
    private const int RevokePercent = 15;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WaitAtEnd =
        TimeSpan.FromSeconds(TimeToLiveMaximum) + LeaseChecker.LateMaximum + TimeSpan.FromSeconds(5);

    private readonly CallSender _sender;
    private readonly MemberList _members;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<long, LeaseRecord> _leases = new();
    private readonly List<Task> _tasks = [];

    /// <summary>Starts them.</summary>
    public LeaseClients(CallSender sender, MemberList members, int seed)
    {
        _sender = sender;
        _members = members;
        for (var i = 0; i < Clients; i++)
        {
            var number = i;
            _tasks.Add(Task.Run(() => RunAsync(number, new Random(seed + number))));
        }
    }

    /// <summary>All leases that were granted.</summary>
    public IEnumerable<LeaseRecord> Leases => _leases.Values;

    /// <summary>A watcher saw the deletion of a key that may belong to a lease.</summary>
    public void Miss(string key, long now)
    {
        if (TestKeys.AllLeases.Contains(key) && _leases.TryGetValue(TestKeys.LeaseOf(key), out var lease))
        {
            lease.Miss(now);
        }
    }

    /// <summary>Lets each see the end of the lease that it has.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_tasks);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stopping.Dispose();
    }

    private async Task RunAsync(int number, Random random)
    {
        using var client = new ClusterClient(_members, number, stays: false, Timeout);
        while (!_stopping.IsCancellationRequested)
        {
            var lease = await TryGrantAsync(client, random);
            if (lease is null)
            {
                await Task.Delay(PollInterval);
                continue;
            }

            await _sender.SendAsync(client.Current, (id, now) => new RecordedCall(id, now)
            {
                Conditions = [new KeyCondition(TestKeys.Lease(lease.Id, 'a'), 0)],
                Puts = [.. "ab".Select(part => (TestKeys.Lease(lease.Id, part), CallValue.Of(id, 0), lease.Id))],
                Reads = new KeyRange(TestKeys.Lease(lease.Id, 'a'), ""),
            });
            for (var renewals = random.Next(RenewalsMaximum + 1); renewals > 0 && lease.Gone is null; renewals--)
            {
                await Task.Delay(lease.TimeToLive / 3);
                await RenewAsync(client, lease);
            }

            if (random.Next(100) < RevokePercent)
            {
                await RevokeAsync(client, lease);
            }

            await EndAsync(client, lease);
        }
    }

    private async Task<LeaseRecord?> TryGrantAsync(ClusterClient client, Random random)
    {
        var begin = Stopwatch.GetTimestamp();
        try
        {
            var granted = await client.Current.LeaseGrantAsync(
                new LeaseGrantRequest { TTL = random.Next(TimeToLiveMinimum, TimeToLiveMaximum + 1) });
            var lease = new LeaseRecord(granted.ID, TimeSpan.FromSeconds(granted.TTL), begin, Stopwatch.GetTimestamp());
            _leases[lease.Id] = lease;
            return lease;
        }
        catch (EtcdException)
        {
            // Whether it was granted or not: it has no keys, and no client queries it.
            return null;
        }
    }

    private static async Task RenewAsync(ClusterClient client, LeaseRecord lease)
    {
        var begin = Stopwatch.GetTimestamp();
        try
        {
            var renewed = await client.Current.LeaseKeepAliveAsync(new LeaseKeepAliveRequest { ID = lease.Id });
            var end = Stopwatch.GetTimestamp();
            if (renewed.TTL > 0)
            {
                lease.Renew(begin, end);
            }
            else
            {
                lease.Miss(end);
            }
        }
        catch (EtcdException)
        {
            lease.TriedToRenew(Stopwatch.GetTimestamp());
        }
    }

    private static async Task RevokeAsync(ClusterClient client, LeaseRecord lease)
    {
        lease.WasRevoked = true;
        try
        {
            await client.Current.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease.Id });
        }
        catch (EtcdException)
        {
            // It may be revoked or not; it ends one way or the other.
        }
    }

    private async Task EndAsync(ClusterClient client, LeaseRecord lease)
    {
        long? stopped = null;
        while (lease.Gone is null)
        {
            try
            {
                var found = await client.Current.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = lease.Id });
                if (found.TTL < 0)
                {
                    lease.Miss(Stopwatch.GetTimestamp());
                }
            }
            catch (EtcdException)
            {
                // Asked again until it is known.
            }

            stopped ??= _stopping.IsCancellationRequested ? Stopwatch.GetTimestamp() : null;
            if (stopped is { } since && Stopwatch.GetElapsedTime(since) > WaitAtEnd)
            {
                return;
            }

            await Task.Delay(PollInterval);
        }
    }
}
