using System.Diagnostics;
using System.Text.Json;
using HarmonyDB.Testing;

namespace HarmonyDB.Compatibility;

/// <summary>
/// Compares the results of today's code with the last release's on new data, and with every release's on its data.
/// </summary>
internal sealed class ReleaseComparison(string scratch)
{
    // Local times must differ from UTC.
    private const string TimeZone = "Asia/Kolkata";

    // The data of 0.1.0 contains its node's port. FreePorts never takes this one.
    private const string RecordedPort = "10153";

    // Today's result of a row that a release has recorded, and that the table no longer has.
    private const string Removed = "removed";

    private static readonly string Today = typeof(Row).Assembly.Location;
    private static readonly TimeSpan RunTimeout = TimeSpan.FromMinutes(4);

    /// <param name="list">The file of corrected results.</param>
    /// <param name="build">The directory of the table as compiled against the last release, named after it.</param>
    /// <param name="recordings">The directories of the recordings, named after their releases.</param>
    /// <returns>Whether the differences are exactly those of the list.</returns>
    public static async Task<bool> RunAsync(string list, string build, string[] recordings)
    {
        _ = TimeZoneInfo.FindSystemTimeZoneById(TimeZone);
        Difference[] corrected = [.. Difference.ReadList(list)];
        DirectoryInfo scratch = Directory.CreateTempSubdirectory("harmony-compatibility-");
        var comparison = new ReleaseComparison(scratch.FullName);
        string version = typeof(Row).Assembly.GetName().Version!.ToString(3);
        string last = Path.GetFileName(build);
        var today = await comparison.RunTableAsync("today", Today, version, comparison.NewNode("today"));
        var released = await comparison.RunTableAsync(last, ProgramIn(build), last, comparison.NewNode(last));
        var onData = new Difference[recordings.Length][];
        await Parallel.ForAsync(0, recordings.Length, async (i, _) =>
            onData[i] = await comparison.CompareOnDataAsync(recordings[i], today));

        Difference[] differences =
        [
            .. released.Select(row => new Difference(row.Key, last, row.Value, today[row.Key]))
                .Concat(onData.SelectMany(ofRelease => ofRelease)).Where(pair => pair.Before != pair.Today),
        ];
        var recorded = ResultsIn(recordings.Single(recording => Path.GetFileName(recording) == last));
        string[] failures =
        [
            .. differences.Except(corrected).Select(difference => $"a result has changed: {difference}"),
            .. corrected.Except(differences).Select(entry => $"a stale entry of the list: {entry}"),
            .. released.Except(recorded)
                .Select(row => $"the recording of {last} lacks this result; run record.sh: {row.Key}, {row.Value}"),

            // A row that throws in the release and today would pass, and check nothing.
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

    /// <summary>Leaves a compiled table's results and data in this directory.</summary>
    public Task RecordAsync(string build) =>
        RunTableAsync("results", ProgramIn(build), Path.GetFileName(build), RecordedNode(scratch));

    private static string ProgramIn(string build) => Path.Combine(build, Path.GetFileName(Today));

    private static NodeSettings RecordedNode(string directory) => new(Path.Combine(directory, "data"), RecordedPort);

    private static Dictionary<string, string> ReadResults(string file) =>
        JsonSerializer.Deserialize<Dictionary<string, string>>(File.ReadAllText(file))!;

    private static Dictionary<string, string> ResultsIn(string recording) =>
        ReadResults(Path.Combine(recording, "results.json"));

    private static bool Begins(string result, string prefix) => result.StartsWith(prefix, StringComparison.Ordinal);

    private NodeSettings NewNode(string name) => new(Path.Combine(scratch, name), $"{FreePorts.Take(1)[0]}");

    // Pairs the recorded results with those of today's code on the recorded data.
    private async Task<Difference[]> CompareOnDataAsync(string recording, Dictionary<string, string> today)
    {
        string release = Path.GetFileName(recording);
        NodeSettings node = RecordedNode(recording);
        if (!Directory.Exists(node.Directory))
        {
            throw new DirectoryNotFoundException($"Release {release} has left no data in {node.Directory}.");
        }

        string run = $"{release} data";
        var upgraded = await RunTableAsync(run, Today, release, node);

        // What the release refused is not in its data, and neither is anything of a row that stores nothing.
        return
        [
            .. from row in ResultsIn(recording)
               where !Begins(row.Value, TableRun.Refused) && !Begins(row.Value, TableRun.RefusedAsIntended)
               where upgraded.ContainsKey(row.Key) || !today.ContainsKey(row.Key)
               select new Difference(row.Key, run, row.Value, upgraded.GetValueOrDefault(row.Key, Removed)),
        ];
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
