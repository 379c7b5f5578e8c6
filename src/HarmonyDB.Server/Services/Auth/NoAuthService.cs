using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The service <c>etcdserverpb.Auth</c> in front of a database that is no member, and so has no users.
/// </summary>
internal static class NoAuthService
{
    /// <summary>A client with credentials continues without a token. The other methods are not served.</summary>
    public static RpcMethod[] Methods(Db.IHarmonyDb database) =>
    [
        new UnaryMethod<AuthenticateRequest, AuthenticateResponse>(
            EtcdMethods.Authenticate,
            AuthenticateRequest.Parser,
            (_, _) => throw new GrpcStatusException(EtcdErrors.AuthNotEnabled)),
        new UnaryMethod<AuthStatusRequest, AuthStatusResponse>(
            EtcdMethods.AuthStatus,
            AuthStatusRequest.Parser,
            async (_, token) => new() { Header = (await database.StatusAsync(token)).Header.ToWire() }),
    ];
}
