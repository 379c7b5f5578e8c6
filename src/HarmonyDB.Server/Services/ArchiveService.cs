using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Node;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Services;

/// <summary>The service <c>harmonydb.Archive</c>.</summary>
/// <param name="database">It checks no permissions: <see cref="MethodAccess"/> admits only root.</param>
internal sealed class ArchiveService(IHarmonyDb database)
{
    public RpcMethod[] Methods =>
    [
        new WaitingMethod<ArchiveMarkRequest, ArchiveMarkResponse>(
            EtcdMethods.ArchiveMark, ArchiveMarkRequest.Parser, MarkAsync),
        new WaitingMethod<ArchiveBaseRequest, ArchiveBaseResponse>(
            EtcdMethods.ArchiveBase, ArchiveBaseRequest.Parser, UploadBaseAsync),
    ];

    private async Task<ArchiveMarkResponse> MarkAsync(ArchiveMarkRequest request, CancellationToken cancellationToken)
    {
        // A node without data does not know the members' settings.
        NodeArchive? archive = database is DatalessDatabase ? null : RequireArchive();
        if (archive is { IsExcluded: true })
        {
            throw new GrpcStatusException(GrpcStatusCode.FailedPrecondition, $"harmonydb: {archive.Problem}");
        }

        try
        {
            return new ArchiveMarkResponse { Index = await database.MarkArchiveAsync(request.Name, cancellationToken) };
        }
        catch (ArgumentException e) when (e.ParamName == "name")
        {
            throw new GrpcStatusException(
                GrpcStatusCode.InvalidArgument, "harmonydb: a mark's name must have 1 to 200 characters");
        }
        catch (ArchiveException e)
        {
            // The mark may still become restorable, so this must not be the code of a rejection.
            throw new GrpcStatusException(
                GrpcStatusCode.Unavailable, $"harmonydb: {e.Message} {archive?.Problem}".TrimEnd());
        }
    }

    private async Task<ArchiveBaseResponse> UploadBaseAsync(
        ArchiveBaseRequest request, CancellationToken cancellationToken)
    {
        NodeArchive archive = RequireArchive();
        try
        {
            var uploaded = await archive.UploadBaseAsync(cancellationToken);
            return new ArchiveBaseResponse { Index = uploaded.Index, Bytes = uploaded.Bytes };
        }
        catch (ArchiveException e)
        {
            throw new GrpcStatusException(GrpcStatusCode.FailedPrecondition, $"harmonydb: {e.Message}");
        }
    }

    private NodeArchive RequireArchive() => (database as HarmonyDb)?.Archive ?? throw new GrpcStatusException(
        GrpcStatusCode.FailedPrecondition,
        "harmonydb: this node has no archive; set harmony.archive.url on every member, or ask a member that has it");
}
