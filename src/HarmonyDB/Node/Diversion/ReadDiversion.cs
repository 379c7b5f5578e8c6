using Akka.Actor;
using HarmonyDB.Dataless;
using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>Sends the application's reads to the other members for as long as this member's store is behind.</summary>
/// <remarks>Thread-safe. Writes need no diversion, since the leader responds to them.</remarks>
internal sealed class ReadDiversion(LocalNode node, ExtendedActorSystem system)
{
    private static readonly TimeSpan LoggedAfter = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private volatile ReadPeriod _period = new(null);
    private long _responses;
    private long _coveredResponses;
    private TimeSpan _beganAt;
    private bool _isLogged;

    /// <summary>Where reads go now.</summary>
    public ReadPeriod Period => _period;

    /// <summary>Whether reads go to the other members now.</summary>
    public bool IsOn => _period.Others is not null;

    /// <summary>How many responses of other members the application has seen.</summary>
    public long Responses => Volatile.Read(ref _responses);

    /// <summary>Whether the application may have seen more than the store has.</summary>
    public bool HasSeenMore => Responses != Volatile.Read(ref _coveredResponses);

    /// <summary>
    /// Whether even a serializable read must be linearizable: the application may have seen more than the store has,
    /// or the store cannot be read yet. Without a leader it is never so, since such a read needs no quorum.
    /// </summary>
    public bool OverridesStore => (HasSeenMore || (IsOn && !node.Incarnation.IsServing)) && !node.View.Leader.IsNone;

    private TimeSpan Duration => node.Clock() - _beganAt;

    /// <summary>Counts a response of another member, before the application sees it.</summary>
    public void Responded()
    {
        Interlocked.Increment(ref _responses);
        node.Freshness.Invalidate();
    }

    /// <summary>A ReadIndex request that began after so many responses has succeeded.</summary>
    public void Cover(long responses)
    {
        if (responses > Volatile.Read(ref _coveredResponses))
        {
            // A race can lower the count, which costs one more request.
            Volatile.Write(ref _coveredResponses, responses);
        }
    }

    /// <summary>Begins or ends the diversion after a change of the replica.</summary>
    public void Follow(ReplicaView view, NodeIncarnation incarnation)
    {
        ulong clusterId = view.Identity.ClusterId;
        if (_period.Others is not { } others)
        {
            if (view is { IsBehind: true, IsHeld: false })
            {
                Begin(new OtherMembers(system, node.Settings, clusterId, Contacts));
                (_beganAt, _isLogged) = (node.Clock(), false);

                // Live queries wait for the store.
                incarnation.OpenFiles?.StreamSignals.RaiseAll();
            }
        }
        else if (others.ClusterId != clusterId || view.IsHeld || (!view.IsBehind && incarnation.IsServing))
        {
            End();
            node.CatchUp(incarnation);
            if (_isLogged)
            {
                Log($"The application reads this member's store again, after {Duration.TotalSeconds:F0} s.");
            }
        }
        else if (!_isLogged && Duration >= LoggedAfter)
        {
            _isLogged = true;
            Log("This member's store is behind. Until it has caught up, the application reads on other members, and "
                + "network clients' reads wait.");
        }
    }

    /// <summary>Returns all reads to this member.</summary>
    public void End() => Begin(null);

    private void Log(string text) => node.Log.Notice(new NoticeEffect(NoticeKind.Membership, false, text));

    private void Begin(OtherMembers? others)
    {
        lock (_gate)
        {
            (ReadPeriod ended, _period) = (_period, new ReadPeriod(others));
            ended.End();
        }
    }

    // A new member has no configuration until its snapshot is installed. The leader names the other members.
    private IEnumerable<string> Contacts() =>
        node.Describe() is var state && state.LeaderAddress is ""
            ? state.MemberAddresses
            : state.MemberAddresses.Append(state.LeaderAddress);
}

/// <summary>A time during which the application's reads go to one place.</summary>
/// <param name="others">The other members; null while reads go to this member's store.</param>
internal sealed class ReadPeriod(OtherMembers? others)
{
    private readonly CancellationTokenSource _ended = new();

    /// <summary>The other members; null while reads go to this member's store.</summary>
    public OtherMembers? Others => others;

    /// <summary>Cancelled when the next period has begun.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Ends it. Readers learn of that on the thread pool.</summary>
    public void End()
    {
        _ = _ended.CancelAsync();
        others?.Close();
    }
}
