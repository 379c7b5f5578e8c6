using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>What a <see cref="RemoteClientActor"/> needs.</summary>
/// <param name="Transport">How it reaches the members.</param>
/// <param name="KeepAliveInterval">The time between two keep-alives to a member.</param>
/// <param name="Clock">The monotonic clock.</param>
/// <param name="Client">Props of the child that forwards writes; null on a member, which has its own.</param>
/// <param name="Started">Receives that child.</param>
/// <param name="Publish">Receives the newest state of the cluster.</param>
/// <param name="Stopped">Called once both actors have stopped, with the child's failure if it had one.</param>
internal sealed record RemoteClientSettings(
    IMemberTransport Transport,
    TimeSpan KeepAliveInterval,
    Func<TimeSpan> Clock,
    Props? Client,
    Action<IActorRef> Started,
    Action<MemberState> Publish,
    Action<Exception?> Stopped)
{
    /// <summary>After this many keep-alives without a response a member is taken to be unavailable.</summary>
    public const int MaxMissedKeepAlives = 4;

    /// <summary>The only cluster that the node may use; 0 for any.</summary>
    public ulong PinnedClusterId { get; init; }

    /// <summary>Whether new calls go to the leader. A member that is behind needs that link to catch up.</summary>
    public bool PrefersLeader { get; init; }

    /// <summary>Watches the thread pool.</summary>
    public ThreadPoolProbe Pool { get; init; } = new();

    /// <summary>Receives whether the members wait for an automatic restore.</summary>
    public Action<bool>? PublishRestore { get; init; }
}
