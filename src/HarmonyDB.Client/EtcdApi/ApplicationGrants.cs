using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Server.Client;

/// <summary>The permissions for keys that an application's features need.</summary>
internal static class ApplicationGrants
{
    // One for each feature, so that each can be revoked. Workers, jobs and reminders are collections.
    public static readonly Permission[] Keys =
    [
        Prefix("/akka/leases/"u8),
        Prefix("/harmony/cache/"u8),
        Prefix("/harmony/collections/"u8),
        Prefix("/harmony/data-protection/"u8),
        Prefix("/harmony/projections/"u8),
    ];

    private static Permission Prefix(ReadOnlySpan<byte> prefix) => new()
    {
        PermType = Permission.Types.Type.Readwrite,
        Key = ByteString.CopyFrom(prefix),
        RangeEnd = ByteString.CopyFrom(RangeEnd.OfPrefix(prefix).Span),
    };
}
