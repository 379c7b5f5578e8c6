namespace HarmonyDB.Testing;

/// <summary>An earlier release, built from this repository's history by <c>build-release.sh</c>.</summary>
/// <param name="Name">Its version, such as 0.2.0.</param>
/// <param name="ClusterVersion">The newest cluster version that it supports.</param>
public sealed record Release(string Name, int ClusterVersion)
{
    /// <summary>The releases of <c>tests/releases.txt</c>, oldest first.</summary>
    public static IReadOnlyList<Release> All { get; } = [.. Read()];

    /// <summary>The only release whose programs must work with this build.</summary>
    public static Release Last => All[^1];

    /// <summary>The last release, as a command line names it.</summary>
    /// <exception cref="FormatException">It names another one.</exception>
    public static Release ParseLast(string name) => name == Last.Name
        ? Last
        : throw new FormatException($"'--release {name}': only the last release, {Last.Name}, runs beside this build.");

    /// <summary>The directory of the build, which is kept under <c>artifacts/</c>; null without the history.</summary>
    /// <exception cref="InvalidOperationException">The build failed.</exception>
    public string? FindBuild()
    {
        if (!SystemCommand.TryRun(
            "git", ["-C", AppContext.BaseDirectory, "rev-parse", "--show-toplevel"], out string root))
        {
            return null;
        }

        string script = Path.Combine(root.Trim(), "tests", "scripts", "releases", "build-release.sh");
        if (SystemCommand.TryRun("bash", [script, Name], out string output))
        {
            return output.Split('\n')[0];
        }

        return output.StartsWith("skipped:", StringComparison.Ordinal)
            ? null
            : throw new InvalidOperationException($"Release {Name} could not be built:\n{output}");
    }

    private static IEnumerable<Release> Read()
    {
        using var reader = new StreamReader(typeof(Release).Assembly.GetManifestResourceStream("releases.txt")!);
        while (reader.ReadLine() is { } line)
        {
            if (line is [not '#', ..])
            {
                string[] columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
                yield return new(columns[0], int.Parse(columns[2], provider: null));
            }
        }
    }
}
