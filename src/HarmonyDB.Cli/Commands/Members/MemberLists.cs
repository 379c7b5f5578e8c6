using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using Etcd = HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Commands.Members;

/// <summary>Member lists as the commands print them.</summary>
internal static class MemberLists
{
    private const string PeerScheme = "tcp://";

    /// <summary>The members as the contacted node knows them. Needs no leader.</summary>
    public static async Task<IReadOnlyList<Member>> MembersAsync(
        this EtcdClient client, CancellationToken cancellationToken) =>
        (await client.MemberListAsync(new Etcd.MemberListRequest(), cancellationToken)).Members.ToMembers();

    /// <summary>The first client URL of a member that keeps the TLS of <paramref name="contacted"/>.</summary>
    public static Uri? ClientUrl(this Member member, Uri contacted) => member.ClientUrls
        .Select(text => Uri.TryCreate(text, UriKind.Absolute, out Uri? url) ? url : null)
        .FirstOrDefault(url => url?.Scheme == Uri.UriSchemeHttps || url?.Scheme == contacted.Scheme);

    /// <summary>The request that adds a member whose remoting listens at <paramref name="raftAddress"/>.</summary>
    public static Etcd.MemberAddRequest Adding(string raftAddress, bool isLearner) =>
        new() { PeerURLs = { RemoteConversions.PeerUrl(raftAddress) }, IsLearner = isLearner };

    /// <summary>Unlike <see cref="HarmonyDbClient"/>, this keeps the scheme of an etcd member's peer URL.</summary>
    public static IReadOnlyList<Member> ToMembers(this IEnumerable<Etcd.Member> members) =>
    [
        .. from member in members
           let url = member.PeerURLs.FirstOrDefault() ?? ""
           let address = url.StartsWith(PeerScheme, StringComparison.Ordinal) ? url[PeerScheme.Length..] : url
           select new Member(member.ID, member.Name, address, [.. member.ClientURLs], member.IsLearner)
           {
               Zone = member.Zone is "" ? null : member.Zone,
           },
    ];
}
