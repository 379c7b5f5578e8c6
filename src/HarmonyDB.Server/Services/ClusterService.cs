using HarmonyDB.Server.Etcd;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.Cluster</c>.</summary>
internal sealed class ClusterService
{
    // Any key does: only the wait for the leader's read index matters.
    private static readonly byte[] BarrierKey = [0];

    private readonly Db.IHarmonyDb _database;
    private readonly Db.IHarmonyDb _trusted;
    private readonly Func<bool> _confirmLogin;
    private readonly string _peerScheme;

    public ClusterService(Db.IHarmonyDb database, Db.IHarmonyDb trusted, Func<bool> confirmLogin, string peerScheme)
    {
        _trusted = trusted;
        _confirmLogin = confirmLogin;
        _database = database;
        _peerScheme = peerScheme;
    }

    public async Task<MemberListResponse> MemberListAsync(
        MemberListRequest request, CancellationToken cancellationToken)
    {
        // A member that has a leader is about to have its data, and can then name the others.
        if (request.Linearizable || (!_confirmLogin() && (await _database.StatusAsync(cancellationToken)).Leader != 0))
        {
            // After a linearizable read this node has applied every configuration that was committed when the request
            // came.
            await _trusted.RangeAsync(new Db.RangeRequest(BarrierKey) { CountOnly = true }, cancellationToken);
        }

        var status = await _database.StatusAsync(cancellationToken);
        var response = new MemberListResponse { Header = WithoutRevision(status.Header) };
        bool showsOthers = _confirmLogin();
        foreach (var member in status.Members.Where(member => showsOthers || member.Id == status.Header.MemberId))
        {
            response.Members.Add(ToWire(member));
        }

        return response;
    }

    public async Task<MemberAddResponse> MemberAddAsync(MemberAddRequest request, CancellationToken cancellationToken)
    {
        var address = RaftAddressOf(request.PeerURLs);
        var result = await _database.AddMemberAsync(new(address) { IsLearner = request.IsLearner }, cancellationToken);
        var response = new MemberAddResponse
        {
            Header = WithoutRevision(result.Header),
            Member = ToWire(result.Members.Single(m => m.Id == result.MemberId)),
        };
        response.Members.AddRange(result.Members.Select(ToWire));
        return response;
    }

    public async Task<MemberRemoveResponse> MemberRemoveAsync(
        MemberRemoveRequest request, CancellationToken cancellationToken)
    {
        var result = await _database.RemoveMemberAsync(request.ID, cancellationToken);
        var response = new MemberRemoveResponse { Header = WithoutRevision(result.Header) };
        response.Members.AddRange(result.Members.Select(ToWire));
        return response;
    }

    public async Task<MemberUpdateResponse> MemberUpdateAsync(
        MemberUpdateRequest request, CancellationToken cancellationToken)
    {
        var address = RaftAddressOf(request.PeerURLs);
        var result = await _database.UpdateMemberAsync(request.ID, address, cancellationToken);
        var response = new MemberUpdateResponse { Header = WithoutRevision(result.Header) };
        response.Members.AddRange(result.Members.Select(ToWire));
        return response;
    }

    public async Task<MemberPromoteResponse> MemberPromoteAsync(
        MemberPromoteRequest request, CancellationToken cancellationToken)
    {
        var result = request.Replaces == 0
            ? await _database.PromoteMemberAsync(request.ID, cancellationToken)
            : await _database.ReplaceMemberAsync(request.Replaces, request.ID, cancellationToken);
        var response = new MemberPromoteResponse { Header = WithoutRevision(result.Header) };
        response.Members.AddRange(result.Members.Select(ToWire));
        return response;
    }

    // A member has one address here. Whatever the scheme, it is Akka.Remote that listens there.
    private static string RaftAddressOf(IReadOnlyList<string> peerUrls)
    {
        if (peerUrls is not [var text] || !Uri.TryCreate(text, UriKind.Absolute, out var url))
        {
            throw new Db.MembershipException(
                Db.MembershipRefusal.BadAddress, "A member has exactly one peer URL, such as tcp://10.0.0.4:4053.");
        }

        return url.Scheme is "http" or "https" ? $"{url.Scheme}://{AsWritten(url)}" : AsWritten(url);
    }

    // Uri lowers the host's case and drops the scheme's default port, and callers compare the URL as text.
    private static string AsWritten(Uri url) =>
        url.OriginalString.IndexOf($"{url.Host}:{url.Port}", StringComparison.OrdinalIgnoreCase) is >= 0 and var start
            ? $"{url.OriginalString.AsSpan(start, url.Host.Length)}:{url.Port}"
            : url.Authority;

    private Member ToWire(Db.Member member) => member.ToWire(_peerScheme);

    // The members are no state of the keyspace; etcd leaves the revision out, too.
    private static ResponseHeader WithoutRevision(Db.ResponseHeader header)
    {
        var wire = header.ToWire();
        wire.Revision = 0;
        return wire;
    }
}
