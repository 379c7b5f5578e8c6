using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>How a <see cref="RemoteClientActor"/> reaches the members.</summary>
/// <remarks>Only that actor may call the methods that take channels. The rest is thread-safe.</remarks>
internal interface IMemberTransport
{
    /// <summary>The addresses at which members may be found now.</summary>
    IEnumerable<string> Addresses { get; }

    /// <summary>What takes the frames for an address.</summary>
    ICanTell Locate(string address);

    /// <summary>The channel that ends at the leader which <paramref name="cluster"/> names; null for none.</summary>
    MemberChannel? FindLeader(IReadOnlyDictionary<string, MemberChannel> channels, MemberState cluster);

    /// <summary>Counts a keep-alive.</summary>
    /// <param name="channels">All channels.</param>
    /// <param name="preferred">The one that gets new calls; null for none.</param>
    /// <param name="reachesLeader">Whether one of them ends at the leader.</param>
    void Tick(IEnumerable<MemberChannel> channels, MemberChannel? preferred, bool reachesLeader);

    /// <summary>Why a call has found no member, with the remedy.</summary>
    string WhyUnserved(IReadOnlyCollection<MemberChannel> channels, RemoteClientSettings settings);

    /// <summary>The cause of a write's timeout, with its remedy; null if none is known.</summary>
    string? WhyUnserved(ThreadPoolProbe pool);
}

/// <summary>A transport whose addresses are endpoints, which say nothing of the member or database behind.</summary>
internal interface IEndpointTransport : IMemberTransport
{
    /// <summary>What error messages call the member at an address.</summary>
    string NameOf(string address);

    /// <summary>Whether the node may follow a cluster that has just reported a leader.</summary>
    bool Admits(ulong cluster, IEnumerable<MemberChannel> channels);

    /// <summary>Whether a member may serve the reads of a node that follows a cluster, which is 0 at first.</summary>
    bool MayServe(MemberState member, ulong cluster);

    /// <summary>Chooses the way of the writes.</summary>
    /// <param name="channels">All channels.</param>
    /// <param name="best">The one that is nearest to the leader; null if none knows it.</param>
    /// <returns>What counts as the leader's address; null if writes must wait.</returns>
    string? RouteWrites(IEnumerable<MemberChannel> channels, MemberChannel? best);
}
