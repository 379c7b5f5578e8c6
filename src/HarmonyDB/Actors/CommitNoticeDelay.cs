using Akka.Actor;
using Akka.Dispatch;
using HarmonyDB.Dispatch;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>
/// Says when a leader's notices of what is committed wait for its next entries (<see cref="PeerRoutes.HoldsNotices"/>), and ends the wait. They do so only once all is committed
/// that is no write of its own clients: who wrote through another member may look for the result there at once, and members that come or go must not wait either.
/// </summary>
/// <remarks>For RaftActor's thread.</remarks>
/// <param name="peers">Holds the notices.</param>
/// <param name="raft">Is told this object when the time is over, and then calls <see cref="PeerRoutes.SendHeld"/>.</param>
/// <param name="delay">How long a notice waits at most; null for not at all.</param>
internal sealed class CommitNoticeDelay(PeerRoutes peers, IActorRef raft, TimeSpan? delay) : IRunnable, INoSerializationVerificationNeeded
{
    private LogIndex _lastIndex;
    private LogIndex _commit;
    private LogIndex _urgentThrough;

    /// <summary>The log ends with a batch of this node's own clients now, if it has grown.</summary>
    public void ProposedOwn(LogIndex lastIndex) => _lastIndex = lastIndex;

    /// <summary>The messages of an event are about to be sent.</summary>
    public void Before(ReplicaView view)
    {
        _urgentThrough = view.LastIndex == _lastIndex ? _urgentThrough : view.LastIndex;
        peers.HoldsNotices = delay is not null && _commit >= _urgentThrough && PinnedThread.Current is not null;
        (_lastIndex, _commit) = (view.LastIndex, view.Commit);
    }

    /// <summary>They are sent, or held.</summary>
    public void After()
    {
        if (peers.IsAnyHeld)
        {
            PinnedThread.Current?.SetAlarm(delay!.Value, this);
        }
        else
        {
            PinnedThread.Current?.CancelAlarm(this);
        }
    }

    /// <summary>The leadership is over: sends what is held, and holds nothing more.</summary>
    public void Stop()
    {
        peers.HoldsNotices = false;
        peers.SendHeld(raft);
        After();
    }

    /// <inheritdoc/>
    public void Run() => raft.Tell(this, ActorRefs.NoSender);

    /// <inheritdoc/>
    void IThreadPoolWorkItem.Execute() => Run();
}
