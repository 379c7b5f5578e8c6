using System.Diagnostics;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Which node of a playground a command without endpoints uses.</summary>
public sealed class RunningPlaygroundTests : IDisposable
{
    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("harmony-home-");

    public void Dispose() => _home.Delete(recursive: true);

    [Theory]
    [InlineData("127.0.0.1:2379 RUNS\n127.0.0.1:2389 RUNS", null, 2379)]
    [InlineData("127.0.0.1:2379 DEAD\n127.0.0.1:2389 RUNS", null, 2389)]
    [InlineData("127.0.0.1:2379 DEAD\n127.0.0.1:2389 REUSED", null, 2379)]
    [InlineData("127.0.0.1:2379 DEAD\n127.0.0.1:2389 RUNS", "127.0.0.1:7", 7)]
    [InlineData("something else", null, 2379)]
    public async Task Command_UsesTheFirstNodeThatRuns(string file, string? variable, int port)
    {
        using var self = Process.GetCurrentProcess();
        long start = new DateTimeOffset(self.StartTime).ToUnixTimeSeconds();
        await File.WriteAllTextAsync(Path.Combine(_home.FullName, ".harmony-playground"), file
            .Replace("RUNS", $"{self.Id} {start}", StringComparison.Ordinal)
            .Replace("REUSED", $"{self.Id} {start - 60}", StringComparison.Ordinal)
            .Replace("DEAD", $"{int.MaxValue} {start}", StringComparison.Ordinal));
        var run = new CommandRun { Environment = { ["HOME"] = _home.FullName, ["USERPROFILE"] = _home.FullName } };
        if (variable is not null)
        {
            run.Environment["HARMONY_ENDPOINTS"] = variable;
        }

        await run.RunAsync("put", "k", "v");

        Assert.Equal(port, Assert.Single(run.LastEndpoints).Port);
    }
}
