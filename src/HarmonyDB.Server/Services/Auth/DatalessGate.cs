using HarmonyDB.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The gate of a node without data. It has no users to check against, so it serves nothing while authentication is
/// enabled. The members reject its clients' requests anyway; this tells them why, and ends their idle streams.
/// </summary>
/// <param name="isAuthEnabled">Asks a member.</param>
internal sealed class DatalessGate(Func<CancellationToken, Task<bool>> isAuthEnabled) : CallGate
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan FollowInterval = TimeSpan.FromSeconds(1);

    private static readonly GrpcStatus Closed = new(
        GrpcStatusCode.FailedPrecondition,
        "harmonydb: authentication is enabled, and a node without data cannot check permissions; connect to a member");

    private readonly Lock _gate = new();
    private Task<bool>? _latest;
    private long _askedAt;

    public override async ValueTask<CallIdentity?> AdmitAsync(RpcCall call, RpcMethod method) =>
        !IsExempt(method)
            && await AskAsync().WaitAsync(call.Cancellation) ? throw new GrpcStatusException(Closed) : null;

    public override IDisposable? Follow(RpcCall call, RpcMethod method, Action<GrpcStatus> lost)
    {
        return IsExempt(method)
            ? null
            : TimeProvider.System.CreateTimer(state => _ = RecheckAsync(), null, FollowInterval, FollowInterval);

        async Task RecheckAsync()
        {
            try
            {
                if (await AskAsync())
                {
                    lost(Closed);
                }
            }
            catch (HarmonyException)
            {
                // No member responds, so the call gets no data either.
            }
        }
    }

    private static bool IsExempt(RpcMethod method) => method.Path.StartsWith("/grpc.health.", StringComparison.Ordinal);

    private Task<bool> AskAsync()
    {
        lock (_gate)
        {
            if (_latest is null || (_latest.IsCompleted && TimeProvider.System.GetElapsedTime(_askedAt) > MaxAge))
            {
                _askedAt = TimeProvider.System.GetTimestamp();
                _latest = isAuthEnabled(CancellationToken.None);
            }

            return _latest;
        }
    }
}
