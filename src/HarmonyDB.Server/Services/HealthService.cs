using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using static HarmonyDB.Server.Etcd.HealthCheckResponse.Types;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The service <c>grpc.health.v1.Health</c>. As in etcd it knows only the server as a whole, which serves with or
/// without a leader. It does not serve before it is a member, or while it rebuilds its store.
/// </summary>
internal sealed class HealthService(Db.IHarmonyDb database)
{
    public const string Check = Client.EtcdMethods.HealthCheck;
    public const string List = "/grpc.health.v1.Health/List";
    public const string Watch = "/grpc.health.v1.Health/Watch";

    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(1);
    private static readonly Db.RangeRequest LocalRead = new(new byte[] { 0 }) { CountOnly = true, Serializable = true };

    public IEnumerable<RpcMethod> Methods =>
    [
        new UnaryMethod<HealthCheckRequest, HealthCheckResponse>(Check, HealthCheckRequest.Parser, CheckAsync),
        new UnaryMethod<HealthListRequest, HealthListResponse>(List, HealthListRequest.Parser, ListAsync),
        new ServerStreamingMethod<HealthCheckRequest, HealthCheckResponse>(
            Watch, HealthCheckRequest.Parser, WatchAsync),
    ];

    private async Task<HealthCheckResponse> CheckAsync(
        HealthCheckRequest request, CancellationToken cancellationToken) =>
        request.Service.Length == 0
            ? new HealthCheckResponse { Status = await StatusAsync(cancellationToken) }
            : throw new GrpcStatusException(GrpcStatusCode.NotFound, "unknown service");

    private async Task<HealthListResponse> ListAsync(HealthListRequest request, CancellationToken cancellationToken) =>
        new() { Statuses = { [""] = await CheckAsync(new HealthCheckRequest(), cancellationToken) } };

    private async Task WatchAsync(HealthCheckRequest request, RpcStream<HealthCheckRequest, HealthCheckResponse> stream)
    {
        for (var sent = ServingStatus.Unknown; ; await Task.Delay(WatchInterval, stream.Cancellation))
        {
            var status = request.Service.Length == 0
                ? await StatusAsync(stream.Cancellation)
                : ServingStatus.ServiceUnknown;
            if (status != sent)
            {
                await stream.WriteAsync(new HealthCheckResponse { Status = sent = status });
            }
        }
    }

    private async Task<ServingStatus> StatusAsync(CancellationToken cancellationToken)
    {
        try
        {
            var read = await database.RangeAsync(LocalRead, cancellationToken);
            return read.Header.MemberId == 0 ? ServingStatus.NotServing : ServingStatus.Serving;
        }
        catch (Db.HarmonyException)
        {
            return ServingStatus.NotServing;
        }
    }
}
