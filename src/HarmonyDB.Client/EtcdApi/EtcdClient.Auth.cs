using Google.Protobuf;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Client;

// etcd's Auth service. While authentication is enabled, most of it needs the role root.
public sealed partial class EtcdClient
{
    /// <summary>
    /// Returns a token for other tools. This client logs in by <see cref="EtcdClientOptions.Credentials"/>.
    /// </summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AuthenticateResponse> AuthenticateAsync(
        AuthenticateRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.Authenticate, request, AuthenticateResponse.Parser, cancellationToken);

    /// <summary>Returns whether authentication is enabled. Needs no login.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AuthStatusResponse> AuthStatusAsync(
        AuthStatusRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.AuthStatus, request, AuthStatusResponse.Parser, cancellationToken);

    /// <summary>Turns authentication on. The user <c>root</c> must exist and have the role <c>root</c>.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthEnableResponse> AuthEnableAsync(
        AuthEnableRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.AuthEnable, request, AuthEnableResponse.Parser, cancellationToken);

    /// <summary>Turns authentication off. Users and roles stay.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthDisableResponse> AuthDisableAsync(
        AuthDisableRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.AuthDisable, request, AuthDisableResponse.Parser, cancellationToken);

    /// <summary>Creates a user. A password has at most 72 bytes of UTF-8.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthUserAddResponse> UserAddAsync(
        AuthUserAddRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.UserAdd, request, AuthUserAddResponse.Parser, cancellationToken);

    /// <summary>Returns a user's roles.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AuthUserGetResponse> UserGetAsync(
        AuthUserGetRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.UserGet, request, AuthUserGetResponse.Parser, cancellationToken);

    /// <summary>Lists the users.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AuthUserListResponse> UserListAsync(
        AuthUserListRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.UserList, request, AuthUserListResponse.Parser, cancellationToken);

    /// <summary>Deletes a user, and invalidates its tokens.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthUserDeleteResponse> UserDeleteAsync(
        AuthUserDeleteRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.UserDelete, request, AuthUserDeleteResponse.Parser, cancellationToken);

    /// <summary>Changes a user's password, and invalidates its tokens. Users may change their own.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthUserChangePasswordResponse> UserChangePasswordAsync(
        AuthUserChangePasswordRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.UserChangePassword, request, AuthUserChangePasswordResponse.Parser, cancellationToken);

    /// <summary>Gives a user a role.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthUserGrantRoleResponse> UserGrantRoleAsync(
        AuthUserGrantRoleRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.UserGrantRole, request, AuthUserGrantRoleResponse.Parser, cancellationToken);

    /// <summary>Takes a role from a user.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthUserRevokeRoleResponse> UserRevokeRoleAsync(
        AuthUserRevokeRoleRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.UserRevokeRole, request, AuthUserRevokeRoleResponse.Parser, cancellationToken);

    /// <summary>Creates a role without permissions.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthRoleAddResponse> RoleAddAsync(
        AuthRoleAddRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.RoleAdd, request, AuthRoleAddResponse.Parser, cancellationToken);

    /// <summary>Returns a role's permissions.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AuthRoleGetResponse> RoleGetAsync(
        AuthRoleGetRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.RoleGet, request, AuthRoleGetResponse.Parser, cancellationToken);

    /// <summary>Lists the roles.</summary>
    /// <inheritdoc cref="RangeAsync" path="/exception"/>
    public Task<AuthRoleListResponse> RoleListAsync(
        AuthRoleListRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.RoleList, request, AuthRoleListResponse.Parser, cancellationToken);

    /// <summary>Deletes a role, and takes it from all users.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthRoleDeleteResponse> RoleDeleteAsync(
        AuthRoleDeleteRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.RoleDelete, request, AuthRoleDeleteResponse.Parser, cancellationToken);

    /// <summary>Gives a role a permission. It replaces one for the same range.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthRoleGrantPermissionResponse> RoleGrantPermissionAsync(
        AuthRoleGrantPermissionRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.RoleGrantPermission, request, AuthRoleGrantPermissionResponse.Parser, cancellationToken);

    /// <summary>Removes the permission for exactly this range from a role.</summary>
    /// <inheritdoc cref="MemberAddAsync" path="/exception"/>
    public Task<AuthRoleRevokePermissionResponse> RoleRevokePermissionAsync(
        AuthRoleRevokePermissionRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(
            EtcdMethods.RoleRevokePermission, request, AuthRoleRevokePermissionResponse.Parser, cancellationToken);

    /// <summary>Gives a role a permission for a journal. It replaces one for the same journal.</summary>
    internal Task RoleGrantJournalAsync(GrantJournalRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.RoleGrantJournal, request, RoleChangeResponse.Parser, cancellationToken);

    /// <summary>Removes a role's permission for a journal.</summary>
    internal Task RoleRevokeJournalAsync(RevokeJournalRequest request, CancellationToken cancellationToken = default) =>
        WriteAsync(EtcdMethods.RoleRevokeJournal, request, RoleChangeResponse.Parser, cancellationToken);

    /// <summary>Lists a role's permissions for journals.</summary>
    internal Task<RoleJournalsResponse> RoleJournalsAsync(
        RoleJournalsRequest request, CancellationToken cancellationToken = default) =>
        QueryAsync(EtcdMethods.RoleJournals, request, RoleJournalsResponse.Parser, cancellationToken);

    private Task<TResponse> QueryAsync<TResponse>(
        string path, IMessage request, MessageParser<TResponse> parser, CancellationToken cancellationToken)
        where TResponse : class, IMessage<TResponse> =>
        CallAsync(path, request, parser, isWrite: false, needsLeader: true, cancellationToken);
}
