using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Upgrade;

/// <summary>An earlier release, built from this repository's history by <c>tests/build-release.sh</c>.</summary>
/// <param name="Name">Its version, such as 0.2.0.</param>
/// <param name="ClusterVersion">The newest cluster version that it supports.</param>
internal sealed record ReleasedBuild(string Name, int ClusterVersion)
{
    public static IReadOnlyList<ReleasedBuild> All { get; } =
        [new("0.1.0", 1), new("0.2.0", 2), new("0.3.0", 3), new("0.4.0", 4)];

    /// <summary>Whether it has Akka.Persistence and nodes without data.</summary>
    public bool HasJournal => ClusterVersion >= 2;

    /// <summary>Whether it has the continuous archive.</summary>
    public bool HasArchive => ClusterVersion >= 4;

    /// <summary>The directory of the build, which is kept under <c>artifacts/</c>; null without the history.</summary>
    /// <exception cref="InvalidOperationException">The build failed.</exception>
    public string? Find()
    {
        if (!SystemCommand.TryRun(
            "git", ["-C", AppContext.BaseDirectory, "rev-parse", "--show-toplevel"], out string root))
        {
            return null;
        }

        string script = Path.Combine(root.Trim(), "tests", "build-release.sh");
        if (SystemCommand.TryRun("bash", [script, Name], out string output))
        {
            return output.Split('\n')[0];
        }

        return output.StartsWith("skipped:", StringComparison.Ordinal)
            ? null
            : throw new InvalidOperationException($"Release {Name} could not be built:\n{output}");
    }
}
