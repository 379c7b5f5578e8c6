using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Node;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Services;

/// <summary>Identifies the caller by token or certificate, and enforces <see cref="MethodAccess"/>.</summary>
/// <param name="auth">The member's users and roles.</param>
/// <param name="tokens">Verifies tokens.</param>
/// <param name="usesCertificates">Whether a verified client certificate identifies a gRPC caller.</param>
internal sealed class AuthGate(NodeAuth auth, TokenProvider tokens, bool usesCertificates) : CallGate
{
    private const string BearerPrefix = "Bearer ";
    private const string CommonNameOid = "2.5.4.3";

    // One entry for each connection.
    private static readonly ConditionalWeakTable<X509Certificate2, CallIdentity> ByCertificate = [];

    public override ValueTask<CallIdentity?> AdmitAsync(RpcCall call, RpcMethod method)
    {
        Access access = MethodAccess.Of(method.Path);
        if (access == Access.Open)
        {
            return default;
        }

        // Asked first: a token that is not ahead now is known to Identify if it is valid.
        string? token = TokenIn(call.Header(EtcdMethods.TokenHeader) ?? call.Header("authorization"));
        bool isAhead = token is not null && tokens.IsAhead(token);
        bool mustConfirm = access == Access.ConfirmedRoot
            || (!auth.IsKnown && (IsFollowed(access) || method.Path == EtcdMethods.Alarm));
        CallIdentity? identity = Identify(call, token);
        return !mustConfirm && !isAhead && Check(identity, access) is null
            ? new ValueTask<CallIdentity?>(identity)
            : CatchUpAndAdmitAsync(call, token, access, mustConfirm);
    }

    public override bool PassesLogin(HttpContext http)
    {
        string? token = TokenIn(http.Request.Headers.Authorization);
        return Check(token is null ? null : tokens.Verify(token), Access.Login) is null;
    }

    public override IDisposable? Follow(RpcCall call, RpcMethod method, Action<GrpcStatus> lost)
    {
        Access access = MethodAccess.Of(method.Path);
        if (!IsFollowed(access))
        {
            return null;
        }

        CallIdentity? identity = CallIdentity.Current;
        IDisposable subscription = auth.Subscribe(Recheck);
        Recheck();
        return subscription;

        void Recheck()
        {
            if (Check(identity, access) is { } refusal)
            {
                lost(EtcdErrors.ToStatus(refusal));
            }
        }
    }

    private static bool IsFollowed(Access access) => access is Access.Root or Access.Journal or Access.JournalWriter;

    private static string? TokenIn(string? header)
    {
        if (header is not { Length: > 0 } token)
        {
            return null;
        }

        // Of several values, which arrive joined by commas, the first counts.
        token = token.IndexOf(',', StringComparison.Ordinal) is >= 0 and var comma ? token[..comma] : token;
        return token.StartsWith(BearerPrefix, StringComparison.OrdinalIgnoreCase)
            ? token[BearerPrefix.Length..]
            : token;
    }

    // GetNameInfo would fall back to other attributes, such as the organization.
    private static CallIdentity IdentityOf(X509Certificate2 certificate)
    {
        string?[] names =
        [
            .. from part in certificate.SubjectName.EnumerateRelativeDistinguishedNames()
               where !part.HasMultipleElements && part.GetSingleElementType().Value == CommonNameOid
               select part.GetSingleElementValue(),
        ];
        return new CallIdentity(new Caller { User = names is [{ } name] && !AuthLayout.IsTooLong(name) ? name : "" });
    }

    // This member may lag behind the one that acknowledged the login or the grant.
    private async ValueTask<CallIdentity?> CatchUpAndAdmitAsync(
        RpcCall call, string? token, Access access, bool mustConfirm)
    {
        if (mustConfirm && !auth.IsKnown)
        {
            auth.ThrowIfStalled();
        }

        await (mustConfirm ? auth.ReadAsync(call.Cancellation) : auth.TryCatchUpAsync(call.Cancellation));
        CallIdentity? identity = Identify(call, token);
        AuthException.ThrowIf(Check(identity, access));
        return identity;
    }

    // Also while authentication is disabled: it may be enabled before the call ends.
    private CallIdentity? Identify(RpcCall call, string? token)
    {
        if (token is not null
            && (tokens.Verify(token) ?? (auth.State.IsEnabled ? CallIdentity.Invalid : null)) is { } known)
        {
            return known;
        }

        // Never over JSON: a browser shows its certificate for any page that makes a request.
        return usesCertificates && call is GrpcCall && call.Http.Connection.ClientCertificate is { } certificate
            ? ByCertificate.GetValue(certificate, IdentityOf)
            : null;
    }

    private AuthRefusal? Check(CallIdentity? identity, Access access)
    {
        AuthState state = auth.State;
        if (!state.IsEnabled || access == Access.PerWatch)
        {
            return null;
        }

        if (access == Access.Denied)
        {
            return AuthRefusal.PermissionDenied;
        }

        if (CallIdentity.CallerOf(identity) is not { } caller)
        {
            return AuthRefusal.InvalidToken;
        }

        CallerRights rights = state.RightsOf(caller);
        return access switch
        {
            Access.Login => rights.CheckLogin,
            Access.Journal => rights.CheckAnyJournal(writes: false),
            Access.JournalWriter => rights.CheckAnyJournal(writes: true),
            _ => rights.CheckRoot,
        };
    }
}
