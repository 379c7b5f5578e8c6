using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>etcdserverpb.Auth</c> of a cluster without users, which is what every one is.</summary>
internal sealed class AuthService
{
    private readonly Db.IHarmonyDb _database;

    public AuthService(Db.IHarmonyDb database)
    {
        _database = database;
    }

    /// <summary>Refuses in etcd's words for it: a client that was given a name and a password then goes on without them.</summary>
    public Task<AuthenticateResponse> AuthenticateAsync(AuthenticateRequest request, CancellationToken cancellationToken) =>
        throw new GrpcStatusException(EtcdErrors.AuthNotEnabled);

    public async Task<AuthStatusResponse> StatusAsync(AuthStatusRequest request, CancellationToken cancellationToken) =>
        new() { Header = (await _database.StatusAsync(cancellationToken)).Header.ToWire() };
}
