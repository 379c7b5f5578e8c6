using Akka.Actor;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>Reaches the members over Akka.Remote, at their peer addresses.</summary>
/// <param name="contacts">The addresses at which members may be found now.</param>
/// <param name="locate">Finds the <see cref="RemoteServerActor"/> at an address.</param>
/// <param name="advice">Sentences to add to the error of a call that finds no member.</param>
internal sealed class PeerTransport(
    Func<IEnumerable<string>> contacts, Func<string, ICanTell> locate, string advice = "") : IMemberTransport
{
    private volatile string? _refusal;

    /// <inheritdoc/>
    public IEnumerable<string> Addresses => contacts();

    /// <inheritdoc/>
    public ICanTell Locate(string address) => locate(address);

    /// <inheritdoc/>
    public MemberChannel? FindLeader(IReadOnlyDictionary<string, MemberChannel> channels, MemberState cluster) =>
        channels.GetValueOrDefault(cluster.LeaderAddress);

    /// <summary>Only notes a refused database: Akka.Remote reconnects by itself.</summary>
    public void Tick(IEnumerable<MemberChannel> channels, MemberChannel? preferred, bool reachesLeader) =>
        _refusal = preferred is null ? RefusalOf(channels) : null;

    /// <inheritdoc/>
    public string? WhyUnserved(ThreadPoolProbe pool) => _refusal;

    /// <inheritdoc/>
    public string WhyUnserved(IReadOnlyCollection<MemberChannel> channels, RemoteClientSettings settings)
    {
        if (channels.Count == 0)
        {
            return $"No member of the database was found. Is a node that holds data up?{advice}";
        }

        string tried = string.Join(", ", channels.Select(channel => channel.Address));
        return $"No member of the database could serve the request. Tried: {tried}. {RefusalOf(channels)}".TrimEnd();
    }

    private static string? RefusalOf(IEnumerable<MemberChannel> channels) =>
        channels.FirstOrDefault(channel => channel.Refusal is not null) is { } refused
            ? $"The member {refused.Address} is not used. {refused.Refusal}"
            : null;
}
