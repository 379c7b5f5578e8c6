using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Projections;

/// <summary>A .NET program that answers each line of its input with one that begins with <c>@</c>.</summary>
internal sealed class LineProcess(CancellationToken cancellationToken, params IEnumerable<string> arguments)
    : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private readonly Process _process = Process.Start(new ProcessStartInfo("dotnet", arguments)
    {
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
    })!;

    public int Id => _process.Id;

    /// <summary>Sends a command, and returns its answer. Other output is passed on.</summary>
    public async Task<string> AskAsync(string command)
    {
        await _process.StandardInput.WriteLineAsync(command);
        while (await _process.StandardOutput.ReadLineAsync().WaitAsync(Limit, cancellationToken) is { } line)
        {
            if (line is ['@', .. string answer])
            {
                return answer;
            }

            Console.WriteLine(line);
        }

        throw new InvalidOperationException($"A process has ended during '{command}'.");
    }

    /// <summary>Sends a command whose answer is numbers.</summary>
    public async Task<double[]> MeasureAsync(string command) =>
        [.. (await AskAsync(command)).Split(' ').Select(number => double.Parse(number, provider: null))];

    /// <summary>Ends its input, on which it stops gracefully.</summary>
    public void Stop() => _process.StandardInput.Close();

    /// <summary>SIGKILL.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
    }
}
