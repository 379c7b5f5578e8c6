using System.Net;
using HarmonyDB.Node;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Server.Services;

/// <summary>Serves only loopback while nothing identifies callers: neither a login nor a client certificate.</summary>
/// <param name="inner">Admits the calls that pass; null if all are.</param>
/// <param name="auth">The member's users and roles; null for a database that cannot check logins.</param>
/// <param name="isLocal">Whether a request comes from loopback.</param>
/// <param name="logger">Gets a warning for the first refusal.</param>
internal sealed partial class LoopbackGate(
    CallGate? inner, NodeAuth? auth, Func<HttpContext, bool> isLocal, ILogger logger) : CallGate
{
    private const string Otherwise =
        "require client certificates with harmony.server.tls.trusted-ca-file. Or set harmony.server.insecure = on "
        + "(HARMONY_INSECURE=on) if the network is protected otherwise";

    private readonly GrpcStatus _closed = new(
        GrpcStatusCode.FailedPrecondition,
        auth is null
            ? "harmonydb: this node cannot check logins, so it serves only loopback. Connect to a member, or "
                + Otherwise
            : "harmonydb: authentication is off, so this server serves only loopback. Start it with "
                + "HARMONY_ROOT_PASSWORD (harmony.server.auth.root-password), or run \"harmony user add root\" and "
                + $"\"harmony auth enable\" on its machine, or {Otherwise}");

    private int _hasLogged;

    private bool NeedsLogin => auth?.State.IsEnabled == true;

    /// <summary>Whether a request comes from this machine's loopback.</summary>
    public static bool IsLocal(HttpContext http) => http.Connection.RemoteIpAddress is { } address
        && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    public override ValueTask<CallIdentity?> AdmitAsync(RpcCall call, RpcMethod method) =>
        IsExempt(call, method) || NeedsLogin ? AdmitInnerAsync(call, method) : CatchUpAndAdmitAsync(call, method);

    public override bool PassesLogin(HttpContext http) =>
        (IsTrusted(http) || NeedsLogin) && inner?.PassesLogin(http) == true;

    public override IDisposable? Follow(RpcCall call, RpcMethod method, Action<GrpcStatus> lost)
    {
        IDisposable? followed = inner?.Follow(call, method, lost);
        if (auth is null || IsExempt(call, method))
        {
            return followed;
        }

        IDisposable subscription = auth.Subscribe(Recheck);
        Recheck();
        return new Both(subscription, followed);

        void Recheck()
        {
            if (!NeedsLogin)
            {
                lost(_closed);
            }
        }
    }

    // The handshake asks for a certificate only if there is a CA for clients, and then verifies it.
    private bool IsTrusted(HttpContext http) => isLocal(http) || http.Connection.ClientCertificate is not null;

    private bool IsExempt(RpcCall call, RpcMethod method) =>
        IsTrusted(call.Http) || MethodAccess.Of(method.Path) == Access.Open;

    private ValueTask<CallIdentity?> AdmitInnerAsync(RpcCall call, RpcMethod method) =>
        inner?.AdmitAsync(call, method) ?? default;

    // Another member may just have enabled authentication, and one without data does not know yet.
    private async ValueTask<CallIdentity?> CatchUpAndAdmitAsync(RpcCall call, RpcMethod method)
    {
        if (auth is not null)
        {
            await (auth.HasState ? auth.TryCatchUpAsync(call.Cancellation) : auth.ReadAsync(call.Cancellation));
        }

        if (NeedsLogin)
        {
            return await AdmitInnerAsync(call, method);
        }

        if (Interlocked.Exchange(ref _hasLogged, 1) == 0)
        {
            LogLoopbackOnly(logger, call.Http.Connection.RemoteIpAddress, _closed.Message);
        }

        throw new GrpcStatusException(_closed);
    }

    [LoggerMessage(EventId = 5, Level = LogLevel.Warning, Message = "A client at {Caller} was refused: {Reason}")]
    private static partial void LogLoopbackOnly(ILogger logger, IPAddress? caller, string reason);

    private sealed class Both(IDisposable first, IDisposable? second) : IDisposable
    {
        public void Dispose()
        {
            first.Dispose();
            second?.Dispose();
        }
    }
}
