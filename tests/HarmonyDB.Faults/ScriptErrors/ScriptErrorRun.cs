using System.Globalization;
using HarmonyDB.Faults.SystemCalls;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.ScriptErrors;

/// <summary>One run of <see cref="DiskScript"/> in a process of its own, with one system call that fails.</summary>
internal static class ScriptErrorRun
{
    private const string Injected = "(INJECTED)";

    private static readonly Lazy<string[]> Names = new(FindNames);

    /// <summary>Runs it and looks at what it left.</summary>
    /// <param name="error">What fails.</param>
    /// <param name="index">Which of these calls on the files of the run.</param>
    /// <param name="folder">Where the run writes; it makes the directory, which is deleted first.</param>
    public static ScriptErrorOutcome Run(ScriptError error, int index, string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }

        var trace = folder + ".trace";
        string[] arguments =
        [
            "-f", "--seccomp-bpf", "-qq", "-y", "-s", "0", "-e", $"trace={error.Call}", "-e", error.Expression(index),
            "-e", "signal=none", "-o", trace,
            "-P", folder, .. Names.Value.SelectMany(name => (string[])["-P", Path.Combine(folder, name)]),
            "dotnet", "exec", Path.Combine(AppContext.BaseDirectory, "HarmonyDB.Faults.dll"),
            SystemCallsProgram.ScriptVerb, "--folder", folder,
        ];
        var isDone = SystemCommand.TryRun("strace", arguments, out var output);
        var wasHit = File.ReadLines(trace).Any(line => line.Contains(Injected, StringComparison.Ordinal));
        return new ScriptErrorOutcome(wasHit, !isDone, FindProblem(folder, isDone, output));
    }

    private static string? FindProblem(string folder, bool isDone, string output)
    {
        if (!isDone && !output.Contains(DiskScript.RefusedMark, StringComparison.Ordinal))
        {
            return $"ENDED with something else than an error of the disk: {output.Trim()}";
        }

        try
        {
            return DiskScript.FindLoss(new SystemDisk(), folder, output.Split('\n'));
        }
        catch (IOException exception)
        {
            return string.Create(
                CultureInfo.InvariantCulture, $"DOES NOT OPEN: {exception.Message} After: {output.Trim()}");
        }
    }

    // The simulated disk knows the paths: strace injects only on paths that it was given.
    private static string[] FindNames()
    {
        using var disk = new SimulatedDisk { RecordsOperations = true };
        disk.CreateDirectory("/data");
        DiskScript.Run(disk, "/data");
        return [.. disk.Operations.Select(o => Path.GetFileName(o.Path)).Where(name => name != "data").Distinct()];
    }
}

/// <summary>What came of it.</summary>
/// <param name="WasHit">Whether there was such a call.</param>
/// <param name="Refused">Whether the run ended with the error.</param>
/// <param name="Problem">What was not as promised; null if all was.</param>
internal sealed record ScriptErrorOutcome(bool WasHit, bool Refused, string? Problem);
