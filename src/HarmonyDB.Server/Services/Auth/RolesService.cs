using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Node;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Rpc;
using AuthAction = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>harmonydb.Roles</c>: permissions for journals, which etcd's messages lack.</summary>
/// <param name="auth">The member's users and roles.</param>
internal sealed class RolesService(NodeAuth auth)
{
    /// <summary>Its methods.</summary>
    public RpcMethod[] Methods =>
    [
        new UnaryMethod<GrantJournalRequest, RoleChangeResponse>(
            EtcdMethods.RoleGrantJournal,
            GrantJournalRequest.Parser,
            (request, token) => ChangeAsync(AuthAction.RoleGrantJournal, request.Role, request.Perm, token)),
        new UnaryMethod<RevokeJournalRequest, RoleChangeResponse>(
            EtcdMethods.RoleRevokeJournal,
            RevokeJournalRequest.Parser,
            (request, token) =>
                ChangeAsync(AuthAction.RoleRevokeJournal, request.Role, new() { Journal = request.Journal }, token)),
        new UnaryMethod<RoleJournalsRequest, RoleJournalsResponse>(
            EtcdMethods.RoleJournals, RoleJournalsRequest.Parser, JournalsAsync),
    ];

    private static JournalPermission ToWire(KeyPermission stored) =>
        new() { PermType = (JournalPermission.Types.Type)stored.Kind, Journal = stored.Key.ToStringUtf8() };

    private async Task<RoleChangeResponse> ChangeAsync(
        AuthAction action, string role, JournalPermission? given, CancellationToken cancellationToken)
    {
        KeyPermission permission = given is null
            ? throw new AuthException(AuthRefusal.PermissionNotGiven)
            : new() { Kind = (KeyPermission.Types.Kind)given.PermType, Key = ByteString.CopyFromUtf8(given.Journal) };
        var command = new AuthCommand { Action = action, Role = role, Permission = permission };
        await auth.WriteAsync(command, CallIdentity.CurrentCaller(), cancellationToken);
        return new RoleChangeResponse();
    }

    private async Task<RoleJournalsResponse> JournalsAsync(RoleJournalsRequest request, CancellationToken token)
    {
        AuthState state = await auth.ReadAsync(token);
        AuthException.ThrowIf(state.RightsOf(CallIdentity.CurrentCaller()).CheckRole(request.Role));
        return state.Roles.TryGetValue(request.Role, out AuthRole? role)
            ? new RoleJournalsResponse { Journals = { role.Stored.Journals.Select(ToWire) } }
            : throw new AuthException(AuthRefusal.RoleNotFound);
    }
}
