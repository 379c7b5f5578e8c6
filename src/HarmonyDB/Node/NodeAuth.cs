using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;

namespace HarmonyDB.Node;

/// <summary>A member's users, roles and logins, for the server in front of it. Thread-safe.</summary>
internal sealed class NodeAuth(LocalNode node) : IAuthObserver
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);

    private readonly HashSet<Subscription> _subscriptions = [];
    private int _isNotifyQueued;
    private volatile AuthState? _served;

    /// <summary>
    /// The users and roles that this member has applied. While it rebuilds its store, these are the ones from before.
    /// Empty if it has never had data.
    /// </summary>
    public AuthState State
    {
        get
        {
            NodeIncarnation incarnation = node.Incarnation;
            bool isServing = incarnation.Serving.IsReadable;
            AuthState applied = incarnation.OpenFiles?.Keyspace.VisibleAuth ?? AuthState.Empty;
            if (isServing && !ReferenceEquals(applied, _served))
            {
                _served = applied;
            }

            return isServing || _served is not { IsEnabled: true } served ? applied : served;
        }
    }

    /// <summary>Whether <see cref="State"/> came from the cluster's data. It may be outdated.</summary>
    public bool HasState => State.IsEnabled || _served is not null;

    /// <summary>
    /// Whether this member cannot decide on logins: it has no data on users yet, and it has heard from a leader that
    /// has not said that authentication is off.
    /// </summary>
    public bool CannotCheckLogins =>
        !HasState && node.View is var view && (view.IsAuthEnabledOnLeader ?? !view.Leader.IsNone);

    /// <summary>
    /// Whether this member's store is readable, so that <see cref="State"/> reflects the cluster's data.
    /// </summary>
    public bool IsKnown => node.Serving.IsReadable;

    /// <summary>The last entry whose logins are in <see cref="Logins"/>.</summary>
    public ulong AppliedIndex => node.Incarnation.OpenFiles?.Keyspace.AppliedIndex ?? 0;

    /// <summary>The simple tokens.</summary>
    public LoginTable Logins { get; } = new(TimeProvider.System);

    /// <summary>The header of a response now.</summary>
    public ResponseHeader Header => node.Header(node.Files.Keyspace.Revision);

    /// <inheritdoc cref="ServingState.ThrowIfStalled"/>
    public void ThrowIfStalled() => node.Serving.ThrowIfStalled();

    /// <summary>The state, read linearizably.</summary>
    /// <exception cref="HarmonyException">No leader confirmed the read in time.</exception>
    public async Task<AuthState> ReadAsync(CancellationToken cancellationToken)
    {
        await node.Barrier.ConfirmAsync(node.Settings.Limits.RequestTimeout, cancellationToken).ConfigureAwait(false);
        return node.ServingIncarnation.Files.Keyspace.VisibleAuth;
    }

    /// <summary>
    /// As <see cref="ReadAsync"/>, but returns null if the member has its data and no leader is elected within about
    /// one election timeout.
    /// </summary>
    /// <exception cref="HarmonyException">There was a leader, and it did not confirm the read in time.</exception>
    public async Task<AuthState?> ReadUnlessLeaderlessAsync(CancellationToken cancellationToken)
    {
        if (node.View.Leader.IsNone && IsKnown)
        {
            try
            {
                await node.Barrier.ConfirmAsync(node.Settings.Raft.ElectionTimeoutMaximum, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (RequestTimeoutException)
            {
                return null;
            }
        }

        return await ReadAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Catches up with the leader, if one is known and responds soon. Call it before denying a request, since another
    /// member may just have acknowledged the permission.
    /// </summary>
    public async Task TryCatchUpAsync(CancellationToken cancellationToken)
    {
        try
        {
            if (!node.View.Leader.IsNone)
            {
                await node.Barrier.ConfirmAsync(CatchUpTimeout, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (HarmonyException)
        {
            // The local state decides.
        }
    }

    /// <summary>Commits a command. It is not retried after a failover.</summary>
    /// <param name="command">The command.</param>
    /// <param name="caller">Whose permission is checked; null for trusted code.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The response's header, and the log index if it is a login.</returns>
    /// <exception cref="HarmonyException">It was rejected, or its outcome is unknown.</exception>
    public async Task<(ResponseHeader Header, ulong LoginIndex)> WriteAsync(
        AuthCommand command, Caller? caller, CancellationToken cancellationToken)
    {
        var options = new RequestOptions(node.Settings.Limits.RequestTimeout, UsesSession: false);
        CommandResult result = await node.Gateway.WriteAsync(
            new Command { Auth = command, Caller = caller }, options, cancellationToken).ConfigureAwait(false);
        return (node.Header(result.Revision), result.LoginIndex);
    }

    /// <summary>Calls back on the thread pool after changes of <see cref="State"/>.</summary>
    /// <param name="changed">
    /// Must neither throw nor block. It may still be called just after the subscription ends.
    /// </param>
    public IDisposable Subscribe(Action changed)
    {
        var subscription = new Subscription(this, changed);
        lock (_subscriptions)
        {
            _subscriptions.Add(subscription);
        }

        return subscription;
    }

    /// <inheritdoc/>
    void IAuthObserver.LoggedIn(Login login) => Logins.Add(login);

    /// <inheritdoc/>
    void IAuthObserver.Changed()
    {
        // Remembers it for a rebuild, also if no request comes before that.
        _ = State;
        if (Interlocked.Exchange(ref _isNotifyQueued, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static auth => auth.Notify(), this, preferLocal: false);
        }
    }

    private void Notify()
    {
        Subscription[] subscriptions;
        lock (_subscriptions)
        {
            subscriptions = [.. _subscriptions];
            Interlocked.Exchange(ref _isNotifyQueued, 0);
        }

        Array.ForEach(subscriptions, subscription => subscription.Changed());
    }

    private sealed class Subscription(NodeAuth owner, Action changed) : IDisposable
    {
        public Action Changed { get; } = changed;

        public void Dispose()
        {
            lock (owner._subscriptions)
            {
                owner._subscriptions.Remove(this);
            }
        }
    }
}
