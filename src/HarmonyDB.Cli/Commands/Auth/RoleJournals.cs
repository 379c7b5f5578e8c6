using HarmonyDB.Cli.Errors;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Cli.Commands.Auth;

/// <summary>Calls about a role's journals, which etcd does not have.</summary>
internal static class RoleJournals
{
    /// <summary>A role's journals. On such a server it has none.</summary>
    public static async Task<JournalPermission[]> ListAsync(EtcdClient client, string role, CancellationToken token)
    {
        try
        {
            return [.. (await client.RoleJournalsAsync(new() { Role = role }, token)).Journals];
        }
        catch (EtcdException e) when (e.StatusCode == GrpcStatusCode.Unimplemented)
        {
            return [];
        }
    }

    /// <summary>Waits for a change, and names the remedy for such a server.</summary>
    public static async Task ChangeAsync(Task change)
    {
        try
        {
            await change;
        }
        catch (EtcdException e) when (e.IsUnknownMethod)
        {
            throw new CommandException(
                ExitCode.Failed,
                "this server has no permissions for journals",
                "upgrade all members to HarmonyDB 0.10.0 or later, and repeat the command on one of them",
                e);
        }
    }
}
