using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Node;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;
using AuthAction = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Enables authentication for <c>harmony.server.auth.root-password</c>, and holds calls back until that is done.
/// </summary>
/// <remarks>All members may do this at once, and any step may be repeated. No password is ever changed.</remarks>
/// <param name="inner">Admits the calls afterwards.</param>
/// <param name="auth">The member's users and roles.</param>
/// <param name="timeout">How long a call waits.</param>
/// <param name="maxWaiting">The most calls that wait; further ones are rejected at once.</param>
internal sealed class RootLoginGate(CallGate inner, NodeAuth auth, TimeSpan timeout, int maxWaiting) : CallGate
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    private readonly TaskCompletionSource _enabled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string _obstacle = "It needs a leader.";
    private int _waiting;

    private bool IsOpen => _enabled.Task.IsCompleted || auth.State.IsEnabled;

    /// <summary>Tries until authentication is enabled, or the node or the server stops.</summary>
    public async Task EnableAsync(string password, int cost, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await EnableOnceAsync(password, cost, stopping);
                _enabled.SetResult();
                return;
            }
            catch (Exception e) when (e is NodeStoppedException or OperationCanceledException)
            {
                return;
            }
            catch (HarmonyException e)
            {
                _obstacle = e.Message;
                await Task.Delay(RetryInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    public override ValueTask<CallIdentity?> AdmitAsync(RpcCall call, RpcMethod method) =>
        IsOpen || IsDiagnosis(call, method) ? inner.AdmitAsync(call, method) : WaitAndAdmitAsync(call, method);

    public override bool PassesLogin(HttpContext http) => IsOpen && inner.PassesLogin(http);

    public override IDisposable? Follow(RpcCall call, RpcMethod method, Action<GrpcStatus> lost) =>
        inner.Follow(call, method, lost);

    // An operator must be able to see why a new cluster has no leader.
    private static bool IsDiagnosis(RpcCall call, RpcMethod method) =>
        method.Path.StartsWith("/grpc.health.", StringComparison.Ordinal)
        || (method.Path is EtcdMethods.Status or EtcdMethods.MemberList && LoopbackGate.IsLocal(call.Http));

    private async Task EnableOnceAsync(string password, int cost, CancellationToken stopping)
    {
        AuthState state = await auth.ReadAsync(stopping);
        if (state.IsEnabled)
        {
            return;
        }

        if (!state.Users.ContainsKey(AuthLayout.Root))
        {
            var hash = ByteString.CopyFromUtf8(await PasswordHasher.Shared.HashAsync(password, cost, stopping));
            await WriteAsync(new() { Action = AuthAction.UserAdd, User = AuthLayout.Root, PasswordHash = hash });
        }

        await WriteAsync(new() { Action = AuthAction.UserGrantRole, User = AuthLayout.Root, Role = AuthLayout.Root });
        await WriteAsync(new() { Action = AuthAction.Enable });

        // A follower may learn of the commit before it has applied it.
        await auth.ReadAsync(stopping);

        Task WriteAsync(AuthCommand command) => auth.WriteAsync(command, caller: null, stopping);
    }

    private async ValueTask<CallIdentity?> WaitAndAdmitAsync(RpcCall call, RpcMethod method)
    {
        if (Interlocked.Increment(ref _waiting) <= maxWaiting)
        {
            await _enabled.Task.WaitAsync(timeout, call.Cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Interlocked.Decrement(ref _waiting);
        call.Cancellation.ThrowIfCancellationRequested();
        return IsOpen
            ? await inner.AdmitAsync(call, method)
            : throw new GrpcStatusException(
                GrpcStatusCode.Unavailable, $"harmonydb: this server has not enabled authentication yet. {_obstacle}");
    }
}
