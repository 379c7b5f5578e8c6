using System.Diagnostics;
using System.Net;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Runs the program <c>harmony</c> against a server.</summary>
internal static class HarmonyCommand
{
    /// <summary>Discards the output as it arrives, since an export's is as large as its collection.</summary>
    /// <param name="server">The server.</param>
    /// <param name="user">The login.</param>
    /// <param name="line">The arguments, separated by spaces.</param>
    /// <exception cref="InvalidOperationException">The command failed.</exception>
    public static async Task RunAsync(NodeProcess server, NetworkCredential user, string line)
    {
        string[] arguments =
        [
            Path.Combine(server.ProgramFolder, NodeProcess.ProgramName), .. line.Split(' '),
            "--endpoints", $"{server.Endpoint}", "--user", $"{user.UserName}:{user.Password}",
        ];
        using Process process = Process.Start(
            new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        Task<string> error = process.StandardError.ReadToEndAsync();
        await process.StandardOutput.BaseStream.CopyToAsync(Stream.Null);
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
        {
            throw new InvalidOperationException($"harmony {line}: {await error}");
        }
    }
}
