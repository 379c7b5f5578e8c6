using HarmonyDB.Client;
using HarmonyDB.RemoteAccess;
using HarmonyDB.Requests;

namespace HarmonyDB.Hosting;

/// <summary>Tells the plugins of an automatic restore, on a node with or without data.</summary>
internal static class RestoreState
{
    /// <summary>Whether this node's requests wait for an automatic restore.</summary>
    public static bool IsAwaitedBy(IHarmonyDb database) =>
        database is HarmonyDb { Serving.Restore: not RestoreWait.None } or DatalessDatabase { AwaitsRestore: true };
}
