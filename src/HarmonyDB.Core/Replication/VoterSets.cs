using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>The nodes that vote, as one member knows them. Pure; it travels to other nodes as JSON.</summary>
/// <param name="Sets">
/// The voters' addresses in lower case: two sets in a joint configuration. A voter without a node has the address "".
/// </param>
internal sealed record VoterSets(IReadOnlyList<IReadOnlyList<string>> Sets)
{
    /// <summary>Whether a ReadIndex request has just succeeded on that member, so that the sets are current.</summary>
    public bool IsConfirmed { get; init; }

    /// <summary>The leader's address; empty if none is known.</summary>
    public string Leader { get; init; } = "";

    /// <summary>The addresses of the members that do not respond to the leader.</summary>
    public IReadOnlyList<string> Silent { get; init; } = [];

    /// <summary>The voters that a replica knows; null if it has no configuration.</summary>
    public static VoterSets? Of(ReplicaView view, bool isConfirmed)
    {
        if (view.Configuration is not { } configuration)
        {
            return null;
        }

        return Of(configuration, AddressOf) with
        {
            IsConfirmed = isConfirmed,
            Leader = view.Leader.IsNone ? "" : AddressOf(view.Leader.Value),
            Silent = [.. view.Progress.Where(member => member.IsDown).Select(member => AddressOf(member.MemberId))],
        };

        string AddressOf(ulong id) =>
            Normalize(id == view.Identity.MemberId ? view.Identity.RaftAddress : view.AddressOf(new MemberId(id)));
    }

    /// <summary>The voters of a configuration, each under the name that a function gives its member id.</summary>
    public static VoterSets Of(ClusterConfiguration configuration, Func<ulong, string> nameOf)
    {
        var message = configuration.ToMessage();
        string[] incoming = [.. message.Members.Where(m => !m.IsLearner).Select(m => nameOf(m.MemberId))];
        string[] outgoing = [.. message.Outgoing.Select(m => nameOf(m.MemberId))];
        return new VoterSets(outgoing is [] ? [incoming] : [incoming, outgoing]);
    }

    /// <summary>Converts <c>host:port</c> to the normalized, lower-case form that these sets use.</summary>
    public static string Normalize(string? address) => PeerAddress.Normalize(address ?? "").ToLowerInvariant();

    /// <summary>Whether some nodes include a majority of each set.</summary>
    public bool HaveQuorumIn(IEnumerable<string> nodes) =>
        Sets.All(set => 2 * set.Intersect(nodes).Count() > set.Count);
}
