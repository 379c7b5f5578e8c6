using HarmonyDB.Cli.Errors;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Cli.Output;

/// <summary>The status of one endpoint, or why it gave none.</summary>
/// <param name="Endpoint">The endpoint.</param>
/// <param name="Name">The member's name; empty when unknown.</param>
/// <param name="Status">Its response; null when there was none.</param>
/// <param name="Error">Why there was no response; null when there was one.</param>
internal sealed record EndpointReport(string Endpoint, string Name, StatusResponse? Status, string? Error)
{
    /// <summary>The role as printed; <c>blank</c> is a node that is not in a cluster yet.</summary>
    public string Role => Status switch
    {
        null => NeedsLogin ? "needs login" : "unreachable",
        { Header.MemberId: 0 } => "blank",
        { Leader: 0 } => "no leader",
        { IsLearner: true } => "learner",
        _ => Status.Leader == Status.Header.MemberId ? "leader" : "follower",
    };

    /// <summary>The cluster version as the member knows it. etcd reports none.</summary>
    public uint ClusterVersion => Math.Max(1, Status?.ClusterVersion ?? 0);

    /// <summary>The newest cluster version that the member supports.</summary>
    public uint SupportedClusterVersion => Math.Max(1, Status?.SupportedClusterVersion ?? 0);

    /// <summary>The members, as the node knows them.</summary>
    public IReadOnlyList<Client.Member> Members { get; init; } = [];

    /// <summary>The node's zone; null if it has none.</summary>
    public string? Zone => Members.FirstOrDefault(member => member.Id == Status?.Header.MemberId)?.Zone;

    /// <summary>What the user can do about <see cref="Error"/>; null if its cause is not known.</summary>
    public string? Remedy { get; init; }

    /// <summary>Whether it responded only that authentication is enabled.</summary>
    public bool NeedsLogin => Error is not null && EtcdErrors.AsksForLogin(Error);

    /// <summary>Whether it responded and knows a leader.</summary>
    public bool IsHealthy => Status is { Header.MemberId: not 0, Leader: not 0 };

    /// <summary>Whether damage keeps its store from applying writes.</summary>
    public bool IsStalled => Status?.Errors.Contains(EtcdErrors.StoreStalled) == true;

    /// <summary>The node's errors, such as <c>memberID:161 alarm:NOSPACE</c>.</summary>
    public IEnumerable<string> Errors =>
        Status?.Errors.Select(error => error.TrimEnd()).Concat(Status.Damage is "" ? [] : ["damaged store"]) ?? [];

    /// <summary>Asks one endpoint for its status and name. A failed request is reported, not thrown.</summary>
    public static async Task<EndpointReport> AskAsync(
        Uri endpoint, Func<IReadOnlyList<Uri>, EtcdClient> connect, CancellationToken cancellationToken)
    {
        var address = endpoint.GetLeftPart(UriPartial.Authority);
        using var client = connect([endpoint]);
        try
        {
            var status = await client.StatusAsync(endpoint, cancellationToken);
            var list = await client.MemberListAsync(new MemberListRequest(), cancellationToken);
            Client.NodeStatus node = status.ToStatus(list.Members);
            return new EndpointReport(address, node.Name, status, null) { Members = node.Members };
        }
        catch (EtcdException exception)
        {
            RequestFailure failure = RequestFailure.Of(exception)!;
            return new EndpointReport(address, "", null, failure.Message) { Remedy = failure.ConnectionRemedy };
        }
    }
}
