using Akka.Actor;
using Akka.Dispatch;
using HarmonyDB.Dispatch;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>
/// Decides when a leader's commit notices wait for its next entries (<see cref="PeerRoutes.HoldsNotices"/>), and ends
/// the wait. They wait only if everything but its own clients' writes is committed: a client that wrote through another
/// member may read there at once, and membership changes must not wait either.
/// </summary>
/// <remarks>For use within RaftActor.</remarks>
/// <param name="peers">Holds the notices.</param>
/// <param name="raft">
/// Receives this object when the delay is over, and then calls <see cref="PeerRoutes.SendHeld"/>.
/// </param>
/// <param name="delay">The longest that a notice waits; null for no delay.</param>
internal sealed class CommitNoticeDelay(PeerRoutes peers, IActorRef raft, TimeSpan? delay)
    : IRunnable, ILocalMessage
{
    private LogIndex _lastIndex;
    private LogIndex _commit;
    private LogIndex _urgentThrough;

    /// <summary>Records that the log, if it has grown, now ends with a batch of this node's own clients.</summary>
    public void ProposedOwn(LogIndex lastIndex) => _lastIndex = lastIndex;

    /// <summary>Call it before an event's messages are sent.</summary>
    public void Before(ReplicaView view)
    {
        _urgentThrough = view.LastIndex == _lastIndex ? _urgentThrough : view.LastIndex;
        peers.HoldsNotices = delay is not null && _commit >= _urgentThrough && PinnedThread.Current is not null;
        _lastIndex = view.LastIndex;
        _commit = view.Commit;
    }

    /// <summary>Call it after they were sent or held.</summary>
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

    /// <summary>Sends the held notices and stops holding, when leadership ends.</summary>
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
