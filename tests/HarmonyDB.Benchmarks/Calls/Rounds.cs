using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Interleaves the measurements of the two sides.</summary>
internal static class Rounds
{
    /// <summary>The side that goes first alternates. No round begins once slow calls have used up the limit.</summary>
    public static async Task<List<(T Ours, T? Peer)>> RunAsync<T>(
        CallsOptions options, Func<Task<T>> ours, Func<Task<T?>> peer)
    {
        var clock = Stopwatch.StartNew();
        List<(T, T?)> rounds = [];
        do
        {
            if (rounds.Count % 2 == 0)
            {
                rounds.Add((await ours(), await peer()));
            }
            else
            {
                T? first = await peer();
                rounds.Add((await ours(), first));
            }
        }
        while (rounds.Count < options.Rounds
            && clock.Elapsed < options.CellLimit + (options.Measurement * 2 * rounds.Count));

        return rounds;
    }
}
