using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Upgrade;

/// <summary><c>upgrade</c>: takes servers, and a sharded application, from the last release to this build.</summary>
internal static class UpgradeProgram
{
    /// <param name="release">The release on which the nodes begin.</param>
    /// <param name="seed">Chooses the order of the nodes and what the clients do.</param>
    /// <param name="cancellationToken">Ends the run.</param>
    public static async Task<int> RunAsync(Release release, int seed, CancellationToken cancellationToken)
    {
        if (release.FindBuild() is not { } directory)
        {
            return Skip.Because($"release {release.Name} is not in this clone; run: git fetch --unshallow");
        }

        return await UpgradeRun.RunAsync(release, directory, seed, cancellationToken) != 0
            ? 1
            : await JournalRun.UpgradeAsync(release, directory, seed, cancellationToken);
    }
}
