using System.Text.RegularExpressions;

namespace HarmonyDB.Server.Services;

/// <summary>How much of the archive's problem a caller sees. A store's errors name buckets, hosts and paths.</summary>
internal static partial class ArchiveDisclosure
{
    /// <param name="problem">The whole text.</param>
    /// <param name="node">The node that has the problem.</param>
    /// <param name="passesLogin">Whether the caller has a login, or needs none.</param>
    public static string Filter(string problem, HarmonyDb node, Func<bool> passesLogin)
    {
        // Without its data a node cannot know whether a login is needed, but it must still say what it waits for.
        if (!node.Auth.HasState)
        {
            return QuotedCause().Replace(problem, ". The node's log has the details.");
        }

        return passesLogin() ? problem : "The archive needs attention. Log in for the details, or see the node's log.";
    }

    // Another component's error always follows a colon. So do a suggested command and a restore's progress.
    [GeneratedRegex(": (?!harmony archive |[0-9]+ %).*", RegexOptions.Singleline)]
    private static partial Regex QuotedCause();
}
