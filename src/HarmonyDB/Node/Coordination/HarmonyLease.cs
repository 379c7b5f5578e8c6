using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Event;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using LeaseException = Akka.Coordination.LeaseException;

namespace HarmonyDB.Coordination;

/// <summary>
/// Akka.NET's lease in a HarmonyDB database, for Cluster Singleton, Cluster Sharding and the split brain resolver's
/// <c>lease-majority</c>. It works on nodes with and without data.
/// </summary>
/// <remarks>
/// Thread-safe. A holder that is partitioned or paused loses the lease by its own monotonic clock, at 80 % of
/// <c>heartbeat-timeout</c>, before another owner can acquire it. Each instance is an owner of its own, so a restarted
/// node waits until its predecessor's lease has expired.
/// </remarks>
public sealed class HarmonyLease : Lease
{
    /// <summary>The path of the settings, for <c>use-lease</c> and <c>lease-implementation</c>.</summary>
    public const string ConfigPath = "akka.coordination.lease.harmony";

    internal const string DefaultHocon = $$"""
        {{ConfigPath}} {
          lease-class = "HarmonyDB.Coordination.HarmonyLease, HarmonyDB"
          database = ""
          key-prefix = "/akka/leases/"

          # Below the split brain resolver's stable-after, so that the lease of a partitioned node has expired
          # when the resolver asks for it.
          heartbeat-timeout = 15s
          heartbeat-interval = 2s
          lease-operation-timeout = 10s
        }
        """;

    private readonly SessionSource _sessions;
    private readonly ILoggingAdapter _log;
    private readonly LeaseKey _key;

    // Operations run one at a time, in the order of their calls.
    private readonly SemaphoreSlim _turn = new(1);
    private Holding? _holding;
    private Task _deleted = Task.CompletedTask;

    /// <summary>Called by <see cref="LeaseProvider"/>. It does not use the database yet.</summary>
    /// <exception cref="ConfigurationProblemException">Settings are wrong.</exception>
    public HarmonyLease(LeaseSettings settings, ExtendedActorSystem system)
        : this(settings, SessionSource.Of(system, Read(settings)), Logging.GetLogger(system, typeof(HarmonyLease)))
    {
    }

    internal HarmonyLease(LeaseSettings settings, SessionSource sessions, ILoggingAdapter log)
        : base(settings)
    {
        _sessions = sessions;
        _log = log;
        _key = new LeaseKey(sessions.Settings.KeyPrefix + settings.LeaseName, settings.OwnerName);
    }

    /// <summary>
    /// The section at <see cref="ConfigPath"/>, as a fallback for an ActorSystem without Akka.Hosting.
    /// </summary>
    public static Config DefaultConfig { get; } = HarmonyConfig.Parse(DefaultHocon);

    /// <summary>The fencing token while the lease is certainly held; else null.</summary>
    public FencingToken? Token => Volatile.Read(ref _holding) is { IsHeld: true } holding ? holding.Token : null;

    /// <summary>The fencing token of a lease that this node certainly holds now; else null.</summary>
    /// <param name="system">The node's ActorSystem.</param>
    /// <param name="leaseName">
    /// The lease: <c>SYSTEM-singleton-PATH</c> with the path of a singleton's parent, or <c>SYSTEM-shard-TYPE-ID</c>.
    /// </param>
    public static FencingToken? TokenOf(ActorSystem system, string leaseName)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(leaseName);
        return SessionSource.TokenOf(system, leaseName);
    }

    /// <summary>
    /// Whether the lease is certainly held now. It reads the clock, and never waits for the database.
    /// </summary>
    public override bool CheckLease() => Token is not null;

    /// <summary>Acquires the lease, waiting for a leader for up to <c>lease-operation-timeout</c>.</summary>
    /// <returns>True if it is held, also from an earlier call; false if another owner has it.</returns>
    /// <exception cref="LeaseTimeoutException">No quorum responded in time. The lease is not held.</exception>
    /// <exception cref="LeaseException">
    /// The database failed, as the inner exception says. The lease is not held.
    /// </exception>
    public override Task<bool> Acquire() => Acquire(null);

    /// <inheritdoc cref="Acquire()"/>
    /// <param name="leaseLostCallback">
    /// Called once if the lease is lost, on the thread pool and after the returned task has ended. It replaces the
    /// callback of an earlier call.
    /// </param>
    public override Task<bool> Acquire(Action<Exception>? leaseLostCallback)
    {
        var ended = new TaskCompletionSource();
        Task<bool> acquired = InTurnAsync("acquire", async deadline =>
        {
            Holding? holding = _holding is { IsHeld: true } held
                ? held
                : await TakeAsync(deadline).ConfigureAwait(false);
            Volatile.Write(ref _holding, holding);
            if (leaseLostCallback is not null)
            {
                holding?.OnLost(
                    loss => ended.Task.ContinueWith(_ => Report(leaseLostCallback, loss), TaskScheduler.Default));
            }

            return holding is not null;
        });
        acquired.ContinueWith(_ => ended.SetResult(), TaskScheduler.Default);
        return acquired;
    }

    /// <summary>Releases the lease, if it is held. A lease that was lost is left to expire.</summary>
    /// <returns>True.</returns>
    /// <exception cref="LeaseTimeoutException">
    /// No quorum responded in time. The lease is not held any more, and its key is deleted later or expires.
    /// </exception>
    public override Task<bool> Release() => InTurnAsync("release", async deadline =>
    {
        if (Interlocked.Exchange(ref _holding, null) is { IsHeld: true } holding)
        {
            holding.Session.Forget(holding);
            _deleted = DeleteAsync(holding.Session, _key.Delete());
        }

        await _deleted.WaitAsync(deadline).ConfigureAwait(false);
        return true;
    });

    private static HarmonyLeaseSettings Read(LeaseSettings settings)
    {
        List<string> problems = [];
        var read = HarmonyLeaseSettings.From(settings.LeaseConfig, "The lease's setting ", problems);
        return problems is [] ? read : throw new ConfigurationProblemException(problems);
    }

    // The session would keep the key alive, so this retries until the key is gone or the session has ended.
    private static async Task DeleteAsync(LeaseSession session, TxnRequest delete)
    {
        for (int failures = 1; session.CheckAlive(); failures++)
        {
            try
            {
                await session.Database.TxnAsync(delete, session.Ended).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException)
            {
                await Task.Delay(Backoff.After(failures), session.Ended)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task<bool> InTurnAsync(string verb, Func<CancellationToken, Task<bool>> operation)
    {
        TimeSpan timeout = _sessions.Settings.OperationTimeout;
        using var deadline = new CancellationTokenSource(timeout);

        // The operations before this one have earlier deadlines.
        await _turn.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        try
        {
            return await operation(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (deadline.IsCancellationRequested)
        {
            throw new LeaseTimeoutException(
                $"Could not {verb} the lease {Settings.LeaseName} within {timeout.TotalSeconds} s. "
                + "Check that this node reaches a quorum of the database's members.",
                e);
        }
        catch (Exception e)
        {
            throw new LeaseException($"Could not {verb} the lease {Settings.LeaseName}: {e.Message}", e);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<Holding?> TakeAsync(CancellationToken deadline)
    {
        // A session in which a transaction may have written the key without this owner learning of it.
        LeaseSession? inDoubt = null;
        try
        {
            for (int failures = 1; ; failures++)
            {
                LeaseSession? session = null;
                try
                {
                    session = await _sessions.GetAsync().WaitAsync(deadline).ConfigureAwait(false);
                    TxnResult result = await session.Database.TxnAsync(_key.Take(session.Id), deadline)
                        .ConfigureAwait(false);
                    inDoubt = null;
                    if (!LeaseKey.WasTaken(result))
                    {
                        return null;
                    }

                    if (session.Hold(new FencingToken(_key.Name, result.Header.Revision)) is { } holding)
                    {
                        return holding;
                    }
                }
                catch (Client.LeaseException) when (session is not null)
                {
                    session.End("the database's lease was revoked");
                }
                catch (Exception e) when (e is OperationCanceledException || RetryLoop.MayRepeat(e))
                {
                    inDoubt = session ?? inDoubt;
                    if (session is null && e is OperationCanceledException)
                    {
                        throw;
                    }
                }

                await Task.Delay(Backoff.After(failures), deadline).ConfigureAwait(false);
            }
        }
        finally
        {
            _deleted = inDoubt is null ? _deleted : DeleteAsync(inDoubt, _key.Delete());
        }
    }

    private void Report(Action<Exception> callback, Exception loss)
    {
        try
        {
            callback(loss);
        }
        catch (Exception e)
        {
            _log.Error(e, "The callback for the loss of the lease {0} failed.", Settings.LeaseName);
        }
    }
}
