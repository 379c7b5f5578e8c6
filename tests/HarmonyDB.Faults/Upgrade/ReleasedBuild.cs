using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Upgrade;

/// <summary>Builds <c>harmony</c> of release 0.1.0 from this repository's history.</summary>
internal static class ReleasedBuild
{
    /// <summary>The commit of the release.</summary>
    public const string Commit = "e4d80a2";

    /// <summary>The directory of the build, which is kept under <c>artifacts/</c>; null without the history.</summary>
    /// <exception cref="InvalidOperationException">The build failed.</exception>
    public static string? Find()
    {
        if (!SystemCommand.TryRun(
            "git", ["-C", AppContext.BaseDirectory, "rev-parse", "--show-toplevel"], out string root)
            || !SystemCommand.TryRun(
                "git", ["-C", root = root.Trim(), "cat-file", "-e", $"{Commit}^{{commit}}"], out _))
        {
            return null;
        }

        string build = Path.Combine(root, "artifacts", "releases", Commit);
        if (!Directory.Exists(build))
        {
            Build(root, build);
        }

        return build;
    }

    // The sources go outside the repository, whose MSBuild files would otherwise apply to them.
    private static void Build(string root, string build)
    {
        Console.WriteLine($"building {Commit}");
        string sources = Directory.CreateTempSubdirectory("harmony-release-").FullName;
        try
        {
            string archive = Path.Combine(sources, "sources.tar");
            Run("git", "-C", root, "archive", "--output", archive, Commit);
            Run("tar", "-C", sources, "-xf", archive);
            Run(
                "dotnet", "build", Path.Combine(sources, "src", "HarmonyDB.Cli"), "--output", $"{build}.partial",
                "--disable-build-servers", "-p:RunAnalyzers=false", "-p:EnforceCodeStyleInBuild=false",
                "-p:TreatWarningsAsErrors=false");
            Directory.Move($"{build}.partial", build);
        }
        finally
        {
            Directory.Delete(sources, recursive: true);
        }
    }

    private static void Run(string command, params string[] arguments)
    {
        if (!SystemCommand.TryRun(command, arguments, out string output))
        {
            throw new InvalidOperationException($"{command} {string.Join(' ', arguments)} failed:\n{output}");
        }
    }
}
