using System.Diagnostics;
using System.Text.Json;
using HarmonyDB.Testing;

namespace HarmonyDB.Compatibility;

/// <summary>Compares each release's results with those of today's code, on new data and on the release's.</summary>
internal sealed class ReleaseComparison(string scratch)
{
    // Local times must differ from UTC.
    private const string TimeZone = "Asia/Kolkata";

    // The data of 0.1.0 contains its node's port. FreePorts never takes this one.
    private const string RecordedPort = "10153";

    private static readonly string Today = typeof(Row).Assembly.Location;
    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(4);

    /// <param name="list">The file of corrected results.</param>
    /// <param name="builds">Directories of compiled tables or of recordings, named after their releases.</param>
    /// <returns>Whether the differences are exactly those of the list.</returns>
    public static async Task<bool> RunAsync(string list, string[] builds)
    {
        _ = TimeZoneInfo.FindSystemTimeZoneById(TimeZone);
        string?[] releases = [.. builds.Select(Path.GetFileName)];
        Difference[] corrected = [.. Difference.ReadList(list)];
        DirectoryInfo scratch = Directory.CreateTempSubdirectory("harmony-compatibility-");
        var comparison = new ReleaseComparison(scratch.FullName);
        string version = typeof(Row).Assembly.GetName().Version!.ToString(3);
        var today = await comparison.RunTableAsync("today", Today, version, comparison.NewNode("today"));
        var found = new Difference[builds.Length][];
        await Parallel.ForAsync(0, builds.Length, async (i, _) =>
            found[i] = await comparison.CompareAsync(builds[i], today));

        Difference[] differences = [.. found.SelectMany(ofRelease => ofRelease)];
        string[] failures =
        [
            .. differences.Except(corrected).Select(difference => $"a result has changed: {difference}"),
            .. corrected.Where(entry => releases.Contains(entry.Run.Split(' ')[0])).Except(differences)
                .Select(entry => $"a stale entry of the list: {entry}"),

            // A row that throws in every release would pass, and check nothing.
            .. today.Where(row => Begins(row.Value, TableRun.Refused) || Begins(row.Value, TableRun.Failed))
                .ExceptBy(differences.Concat(corrected).Select(difference => difference.Row), row => row.Key)
                .Select(row => $"a row always throws: {row.Key}, {row.Value}"),
        ];
        if (failures.Length > 0)
        {
            Array.ForEach(failures, failure => Console.WriteLine($"FAILED: {failure}"));
            Console.WriteLine($"Restore the behavior, or update {list}. Results and logs are in {scratch}.");
            return false;
        }

        scratch.Delete(recursive: true);
        Console.WriteLine($"All results are the same, except for {differences.Length} that are listed as corrected.");
        return true;
    }

    /// <summary>Leaves a compiled table's results and data in this directory, where they stand in for it.</summary>
    public Task RecordAsync(string build) =>
        RunTableAsync("results", ProgramIn(build), Path.GetFileName(build), RecordedNode(scratch));

    private static string ProgramIn(string build) => Path.Combine(build, Path.GetFileName(Today));

    private static NodeSettings RecordedNode(string directory) => new(Path.Combine(directory, "data"), RecordedPort);

    private static Dictionary<string, string> ReadResults(string file) =>
        JsonSerializer.Deserialize<Dictionary<string, string>>(File.ReadAllText(file))!;

    private static bool Begins(string result, string prefix) => result.StartsWith(prefix, StringComparison.Ordinal);

    private NodeSettings NewNode(string name) => new(Path.Combine(scratch, name), $"{FreePorts.Take(1)[0]}");

    private async Task<Difference[]> CompareAsync(string build, Dictionary<string, string> today)
    {
        string release = Path.GetFileName(build);
        bool isCompiled = File.Exists(ProgramIn(build));
        NodeSettings node = isCompiled ? NewNode(release) : RecordedNode(build);
        var before = isCompiled
            ? await RunTableAsync(release, ProgramIn(build), release, node)
            : ReadResults(Path.Combine(build, "results.json"));
        if (!Directory.Exists(node.Directory))
        {
            throw new DirectoryNotFoundException($"Release {release} has left no data in {node.Directory}.");
        }

        var upgraded = await RunTableAsync($"{release} data", Today, release, node);
        Difference[] pairs =
        [
            .. before.Select(row => new Difference(row.Key, release, row.Value, today[row.Key])),

            // What the release refused is not in its data.
            .. before.Where(row => !Begins(row.Value, TableRun.Refused))
                .Select(row => new Difference(row.Key, $"{release} data", row.Value, upgraded[row.Key])),
        ];
        return Array.FindAll(pairs, pair => pair.Before != pair.Today);
    }

    private async Task<Dictionary<string, string>> RunTableAsync(
        string run, string program, string release, NodeSettings node)
    {
        (string results, string log) = (Path.Combine(scratch, $"{run}.json"), Path.Combine(scratch, $"{run}.log"));
        var start = new ProcessStartInfo("dotnet", [program, "run", release, node.Directory, node.Port, results])
        {
            RedirectStandardOutput = true,
            Environment = { ["TZ"] = TimeZone },
        };
        var elapsed = Stopwatch.StartNew();
        using Process process = Process.Start(start)!;
        using var timeout = new CancellationTokenSource(RunTimeout);
        using CancellationTokenRegistration kill = timeout.Token.Register(process.Kill);
        await File.WriteAllTextAsync(log, await process.StandardOutput.ReadToEndAsync());
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"The run '{run}' ended with exit code {process.ExitCode}. See {log}.");
        }

        var rows = ReadResults(results);
        Console.WriteLine($"{run}: {rows.Count} rows in {elapsed.Elapsed.TotalSeconds:F0} s");
        return rows;
    }
}
