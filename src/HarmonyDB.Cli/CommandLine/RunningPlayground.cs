using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace HarmonyDB.Cli.CommandLine;

/// <summary>
/// A file in the user's directory that lists the nodes of a playground at the default endpoint. When the first node is
/// killed, commands without an endpoint use the next one that runs.
/// </summary>
internal sealed class RunningPlayground : IDisposable
{
    private readonly string _path;

    private RunningPlayground(string path) => _path = path;

    /// <summary>Lists the nodes until the result is disposed. Null if the file cannot be written.</summary>
    public static RunningPlayground? Announce(CommandHost host, IEnumerable<(string Endpoint, int ProcessId)> nodes)
    {
        try
        {
            if (PathOf(host) is not { } path)
            {
                return null;
            }

            File.WriteAllLines(
                path, nodes.Select(node => $"{node.Endpoint} {node.ProcessId} {StartOf(node.ProcessId)}"));
            return new RunningPlayground(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>The endpoint of the first listed node that still runs; null if there is none.</summary>
    public static string? FindEndpoint(CommandHost host)
    {
        try
        {
            return PathOf(host) is { } path && File.Exists(path)
                ? File.ReadLines(path).Select(line => line.Split(' ')).FirstOrDefault(IsRunning)?[0]
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => File.Delete(_path);

    private static string? PathOf(CommandHost host) =>
        host.EnvironmentVariable(OperatingSystem.IsWindows() ? "USERPROFILE" : "HOME") is { Length: > 0 } home
            ? Path.Combine(home, ".harmony-playground")
            : null;

    // A playground that was killed leaves its file, and the ids of its processes may be reused.
    private static bool IsRunning(string[] node) => node is [_, var id, var start]
        && int.TryParse(id, CultureInfo.InvariantCulture, out int process)
        && long.TryParse(start, CultureInfo.InvariantCulture, out long listed)
        && StartOf(process) - listed is >= -2 and <= 2;

    // In seconds. Linux derives it from the time of booting, so two processes may differ a little.
    private static long? StartOf(int processId)
    {
        try
        {
            using var process = Process.GetProcessById(processId);
            return new DateTimeOffset(process.StartTime).ToUnixTimeSeconds();
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return null;
        }
    }
}
