using Akka.Actor;
using HarmonyDB.Messages;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Actors;

/// <summary>The routes to the RaftActors of the peers, by remoting address.</summary>
/// <param name="locate">
/// Selects the actor at an address by name, so a message reaches whichever actor has that name on arrival.
/// </param>
internal sealed class PeerRoutes(Func<string, ICanTell> locate)
{
    private readonly Dictionary<string, Route> _routes = new(StringComparer.Ordinal);
    private readonly Dictionary<Route, object> _held = [];

    /// <summary>
    /// Whether commit notices wait for <see cref="SendHeld"/>. The next AppendEntries carries the same commit index, so
    /// if it comes first the notice is dropped. That saves a third of the messages for a sequential client. To Raft it
    /// looks like a late or lost message.
    /// </summary>
    public bool HoldsNotices { get; set; }

    /// <summary>Whether a notice waits.</summary>
    public bool IsAnyHeld => _held.Count > 0;

    /// <summary>A message came from that address.</summary>
    public void Heard(string address, IActorRef peer)
    {
        if (_routes.TryGetValue(address, out Route? route))
        {
            route.LastHeard = peer;
            route.IsSilent = false;
        }
    }

    /// <summary>Sends a message, after a notice that is held for the same peer, or instead of it.</summary>
    public void Send(string address, object message, IActorRef sender)
    {
        if (!_routes.TryGetValue(address, out Route? route))
        {
            _routes.Add(address, route = new Route(locate(address)));
        }

        if (_held.Remove(route, out object? notice) && message is not PeerFrame { Message: AppendEntries })
        {
            route.Tell(notice, sender);
        }

        if (HoldsNotices && message is PeerFrame { Message: AppendEntries { IsNotice: true } })
        {
            _held.Add(route, message);
        }
        else
        {
            route.Tell(message, sender);
        }
    }

    /// <summary>Sends the notices that are held.</summary>
    public void SendHeld(IActorRef sender)
    {
        foreach ((Route route, object notice) in _held)
        {
            route.Tell(notice, sender);
        }

        _held.Clear();
    }

    private sealed class Route(ICanTell byName)
    {
        public IActorRef? LastHeard { get; set; }

        /// <summary>Whether the peer has sent nothing since the last heartbeat.</summary>
        public bool IsSilent { get; set; }

        // By name, remoting wraps and copies a message once more, so frequent ones go to the actor that was heard last.
        // If that has stopped, as when a node rebuilds its store, they are lost. Heartbeats then go by name and reach
        // its successor, and Raft sends the rest again.
        public void Tell(object message, IActorRef sender)
        {
            RaftMessage? raft = (message as PeerFrame)?.Message;
            bool isDirect = raft is AppendEntries { Entries.Count: > 0 } or AppendEntries { IsNotice: true }
                    or AppendEntriesResponse or HeartbeatResponse or ReadIndexRequest or ReadIndexResponse
                || (raft is Heartbeat && !IsSilent);
            IsSilent |= raft is Heartbeat;
            (isDirect && LastHeard is { } heard ? heard : byName).Tell(new CoreMessage(message), sender);
        }
    }
}
