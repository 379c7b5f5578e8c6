using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Upgrade;

/// <summary><c>upgrade</c>: takes servers, and a sharded application, from earlier releases to this build.</summary>
internal static class UpgradeProgram
{
    /// <param name="release">The name of a release, or <c>all</c>.</param>
    /// <param name="seed">Chooses the order of the nodes and what the clients do.</param>
    /// <param name="cancellationToken">Ends the run.</param>
    public static async Task<int> RunAsync(string release, int seed, CancellationToken cancellationToken)
    {
        Release[] chosen = [.. Release.All.Where(build => release == "all" || release == build.Name)];
        if (chosen is [])
        {
            throw new FormatException($"'{release}' is not a release. See tests/releases.txt.");
        }

        foreach (Release build in chosen)
        {
            if (build.FindBuild() is not { } directory)
            {
                return Skip.Because($"release {build.Name} is not in this clone; run: git fetch --unshallow");
            }

            if (await UpgradeRun.RunAsync(build, directory, seed, cancellationToken) != 0
                || (build.HasJournal && await JournalRun.UpgradeAsync(build, directory, seed, cancellationToken) != 0))
            {
                return 1;
            }
        }

        return 0;
    }
}
