using System.Collections.Concurrent;
using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Coordination;

/// <summary>
/// One lease of the database, to which the keys of all of a node's Akka.NET leases are attached, so that one renewal
/// serves them all. When it ends, they are all lost.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class LeaseSession : LeaseRenewer
{
    private readonly HarmonyLeaseSettings _settings;
    private readonly TimeProvider _time;
    private readonly ConcurrentDictionary<string, Holding> _holdings = new(StringComparer.Ordinal);

    private LeaseSession(IHarmonyDb database, long id, long sentAt, HarmonyLeaseSettings settings, TimeProvider time)
        : base(settings.HeartbeatInterval, settings.Validity, sentAt, time)
    {
        Database = database;
        Id = id;
        _settings = settings;
        _time = time;
    }

    /// <summary>The database, with the operation timeout.</summary>
    public IHarmonyDb Database { get; }

    /// <summary>The id of the database's lease.</summary>
    public long Id { get; }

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
        _ = session.RunAsync(stopped);
        _ = session.WatchAsync(granted.Header.Revision + 1);
        return session;
    }

    /// <summary>Records a key that was written with this session's lease; null if the session has ended.</summary>
    public Holding? Hold(FencingToken token)
    {
        lock (Gate)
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

    /// <inheritdoc/>
    protected override Task KeepAliveAsync(CancellationToken cancellationToken) =>
        Database.KeepAliveAsync(Id, cancellationToken);

    /// <inheritdoc/>
    protected override void OnEnded(string reason)
    {
        foreach (Holding holding in _holdings.Values)
        {
            holding.Lose(reason);
        }

        _holdings.Clear();
    }

    // Only a client that changes these keys directly, such as an operator with etcdctl, makes this report a loss.
    private async Task WatchAsync(long revision)
    {
        BackgroundWork.Begin();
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
