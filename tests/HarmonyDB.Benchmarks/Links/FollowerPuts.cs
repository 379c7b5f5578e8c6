using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>One caller that puts over gRPC through a follower, to which its own link has no delay.</summary>
internal sealed class FollowerPuts(IEnumerable<Uri> endpoints, CancellationToken cancellationToken) : IDisposable
{
    private static readonly PutRequest Put =
        new() { Key = ByteString.CopyFromUtf8("/links"), Value = ByteString.CopyFrom(new byte[256]) };

    private readonly EtcdClient[] _clients =
        [.. endpoints.Select(endpoint => new EtcdClient(new() { Endpoints = [$"{endpoint}"], UseSession = false }))];

    public Task<Calls> RunAsync(TimeSpan duration) => Roles.HoldAsync(
        () => Task.WhenAll(_clients.Select(LeaderTermAsync)),
        leader => Calls.MeasureAsync(
            () => _clients[(leader + 1) % _clients.Length].PutAsync(Put, cancellationToken), duration));

    public void Dispose() => Array.ForEach(_clients, client => client.Dispose());

    private async Task<long> LeaderTermAsync(EtcdClient client)
    {
        StatusResponse status = await client.StatusAsync(cancellationToken);
        return status.Leader == status.Header.MemberId ? (long)status.Header.RaftTerm : 0;
    }
}
