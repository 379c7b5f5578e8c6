using System.Collections.Concurrent;
using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Coordination;

/// <summary>
/// One lease of the database, to which the keys of all of a node's Akka.NET leases are attached, so that one renewal
/// serves them all. It ends by the node's own monotonic clock before the database can expire it, and is never revived.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class LeaseSession
{
    private readonly HarmonyLeaseSettings _settings;
    private readonly TimeProvider _time;
    private readonly ConcurrentDictionary<string, Holding> _holdings = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _ended = new();
    private readonly Lock _lock = new();
    private long _renewalSentAt;
    private string? _endReason;

    private LeaseSession(IHarmonyDb database, long id, long sentAt, HarmonyLeaseSettings settings, TimeProvider time) =>
        (Database, Id, _renewalSentAt, _settings, _time) = (database, id, sentAt, settings, time);

    /// <summary>The database, with the operation timeout.</summary>
    public IHarmonyDb Database { get; }

    /// <summary>The id of the database's lease.</summary>
    public long Id { get; }

    /// <summary>Cancelled after it has ended.</summary>
    public CancellationToken Ended => _ended.Token;

    private TimeSpan Left => _settings.Validity - _time.GetElapsedTime(Volatile.Read(ref _renewalSentAt));

    /// <summary>Grants the database's lease, and renews it until the session ends.</summary>
    /// <exception cref="HarmonyException">The database did not grant it.</exception>
    public static async Task<LeaseSession> StartAsync(
        IHarmonyDb database, HarmonyLeaseSettings settings, TimeProvider time, CancellationToken stopped)
    {
        database = database.WithTimeout(settings.OperationTimeout);
        long sentAt = time.GetTimestamp();
        LeaseResult granted =
            await database.GrantLeaseAsync(new GrantLeaseRequest(settings.HeartbeatTimeout), stopped)
                .ConfigureAwait(false);
        var session = new LeaseSession(database, granted.Id, sentAt, settings, time);
        _ = session.RunAsync(granted.Header.Revision, stopped);
        return session;
    }

    /// <summary>Whether the database certainly still has the lease. Ends the session if its time is over.</summary>
    public bool CheckAlive()
    {
        lock (_lock)
        {
            if (_endReason is null && Left <= TimeSpan.Zero)
            {
                End($"the database has confirmed no renewal for {_settings.Validity.TotalSeconds} s");
            }

            return _endReason is null;
        }
    }

    /// <summary>Ends the session and all that it holds. The database's lease is left to expire.</summary>
    public void End(string reason)
    {
        lock (_lock)
        {
            _endReason ??= reason;
            _ = _ended.CancelAsync();
            foreach (Holding holding in _holdings.Values)
            {
                holding.Lose(_endReason);
            }

            _holdings.Clear();
        }
    }

    /// <summary>Records a key that was written with this session's lease; null if the session has ended.</summary>
    public Holding? Hold(FencingToken token)
    {
        lock (_lock)
        {
            _holdings.GetValueOrDefault(token.Key)?.Lose("its key was deleted");
            return CheckAlive() ? _holdings[token.Key] = new Holding(this, token) : null;
        }
    }

    /// <summary>Forgets a key, without a report of its loss.</summary>
    public void Forget(Holding holding) => _holdings.TryRemove(KeyValuePair.Create(holding.Token.Key, holding));

    /// <summary>The token of a key that is held; else null.</summary>
    public FencingToken? TokenOf(string key) =>
        _holdings.GetValueOrDefault(key) is { IsHeld: true } held ? held.Token : null;

    private async Task RunAsync(long revision, CancellationToken stopped)
    {
        using CancellationTokenRegistration stop = stopped.Register(() => End("the ActorSystem has terminated"));

        // Renewals overlap, so one that is stuck at a failed leader does not delay the next.
        using ITimer renewals =
            _time.CreateTimer(state => _ = RenewAsync(), null, TimeSpan.Zero, _settings.HeartbeatInterval);
        _ = WatchAsync(revision + 1);
        while (CheckAlive())
        {
            var wait = TimeSpan.FromMilliseconds(Math.Max(1, Left.TotalMilliseconds));
            await Task.Delay(wait, _time, Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RenewAsync()
    {
        long sentAt = _time.GetTimestamp();
        try
        {
            await (CheckAlive() ? Database.KeepAliveAsync(Id, Ended) : Task.CompletedTask).ConfigureAwait(false);
            lock (_lock)
            {
                _renewalSentAt = CheckAlive() ? Math.Max(_renewalSentAt, sentAt) : _renewalSentAt;
            }
        }
        catch (LeaseException)
        {
            End("the database's lease was revoked");
        }
        catch (Exception e) when (e is HarmonyException or OperationCanceledException)
        {
            // A later renewal may still be in time.
        }
    }

    // Only a client that changes these keys directly, such as an operator with etcdctl, makes this report a loss.
    private async Task WatchAsync(long revision)
    {
        byte[] prefix = Encoding.UTF8.GetBytes(_settings.KeyPrefix);
        while (!Ended.IsCancellationRequested)
        {
            try
            {
                var request = new WatchRequest(prefix, RangeEnd.OfPrefix(prefix)) { StartRevision = revision };
                await foreach (WatchResponse response in Database.WatchAsync(request, Ended).ConfigureAwait(false))
                {
                    foreach (WatchEvent change in response.Events)
                    {
                        if (_holdings.GetValueOrDefault(Encoding.UTF8.GetString(change.KeyValue.Key.Span))
                            is { } holding
                            && change.Revision > holding.Token.Value)
                        {
                            Forget(holding);
                            holding.Lose("its key was changed or deleted");
                        }
                    }

                    revision = response.ResumeFrom;
                }
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                revision = e is CompactedRevisionException compacted ? compacted.OldestRevision : revision;
                await Task.Delay(_settings.HeartbeatInterval, _time, Ended)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
