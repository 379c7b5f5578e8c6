using HarmonyDB.Server.Client;
using static HarmonyDB.Server.Client.EtcdMethods;

namespace HarmonyDB.Server.Services;

/// <summary>What a call needs before it may begin, while authentication is enabled.</summary>
internal enum Access
{
    /// <summary>The method has no row: it is denied, also to root.</summary>
    Denied,

    /// <summary>Nothing.</summary>
    Open,

    /// <summary>Nothing, as in etcd: each watch of the stream needs a login and permission for its range.</summary>
    PerWatch,

    /// <summary>An identity. The database then checks the keys, leases, user or role that the request names.</summary>
    Login,

    /// <summary>The role root, for as long as the call lasts.</summary>
    Root,

    /// <summary>The role root in a linearizable read: the change is not checked again when it is applied.</summary>
    ConfirmedRoot,
}

/// <summary>The one table of what each method needs. docs/operate/security.md has it for users.</summary>
internal static class MethodAccess
{
    private static readonly Dictionary<string, Access> Rows = new(StringComparer.Ordinal)
    {
        [Authenticate] = Access.Open,
        [AuthStatus] = Access.Open,
        [NodeDatabases] = Access.Open,
        ["/grpc.health.v1.Health/Check"] = Access.Open,
        ["/grpc.health.v1.Health/List"] = Access.Open,
        ["/grpc.health.v1.Health/Watch"] = Access.Open,

        [Watch] = Access.PerWatch,

        [EtcdMethods.Range] = Access.Login,
        [RangeStream] = Access.Login,
        [Put] = Access.Login,
        [DeleteRange] = Access.Login,
        [Txn] = Access.Login,
        [LeaseGrant] = Access.Login,
        [LeaseRevoke] = Access.Login,
        [LeaseKeepAlive] = Access.Login,
        [LeaseTimeToLive] = Access.Login,
        [LeaseLeases] = Access.Login,
        [EtcdMethods.Lock] = Access.Login,
        [Unlock] = Access.Login,
        [Campaign] = Access.Login,
        [Proclaim] = Access.Login,
        [Leader] = Access.Login,
        [Observe] = Access.Login,
        [Resign] = Access.Login,
        [Connect] = Access.Login,
        [MemberList] = Access.Login,
        [Status] = Access.Login,
        [Alarm] = Access.Login,
        [UserGet] = Access.Login,
        [RoleGet] = Access.Login,
        [UserChangePassword] = Access.Login,

        [Compact] = Access.Root,
        [Defragment] = Access.Root,
        [Hash] = Access.Root,
        [HashKV] = Access.Root,
        [Snapshot] = Access.Root,
        [MoveLeader] = Access.Root,
        [ArchiveMark] = Access.Root,
        [ArchiveBase] = Access.Root,
        [AuthEnable] = Access.Root,
        [AuthDisable] = Access.Root,
        [UserAdd] = Access.Root,
        [UserList] = Access.Root,
        [UserDelete] = Access.Root,
        [UserGrantRole] = Access.Root,
        [UserRevokeRole] = Access.Root,
        [RoleAdd] = Access.Root,
        [RoleList] = Access.Root,
        [RoleDelete] = Access.Root,
        [RoleGrantPermission] = Access.Root,
        [RoleRevokePermission] = Access.Root,
        [JournalMethods.Write] = Access.Root,
        [JournalMethods.Upload] = Access.Root,
        [JournalMethods.Get] = Access.Root,
        [JournalMethods.Statistics] = Access.Root,
        [JournalMethods.Read] = Access.Root,
        [JournalMethods.List] = Access.Root,
        [JournalMethods.ListSnapshots] = Access.Root,
        [JournalMethods.LoadSnapshot] = Access.Root,

        [MemberAdd] = Access.ConfirmedRoot,
        [MemberRemove] = Access.ConfirmedRoot,
        [MemberUpdate] = Access.ConfirmedRoot,
        [MemberPromote] = Access.ConfirmedRoot,
        [FinalizeUpgrade] = Access.ConfirmedRoot,
    };

    /// <summary>What the method with this gRPC path needs.</summary>
    public static Access Of(string path) => Rows.GetValueOrDefault(path, Access.Denied);
}
