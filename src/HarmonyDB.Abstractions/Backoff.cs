namespace HarmonyDB.Client;

/// <summary>
/// The pauses between the attempts of a request that failed with <see cref="HarmonyException.IsTransient"/>.
/// Thread-safe.
/// </summary>
public static class Backoff
{
    private const int FirstMilliseconds = 10;
    private const int MaxMilliseconds = 500;
    private const int MaxDoublings = 6;

    /// <summary>
    /// The pause after so many failures in a row, counted from 1. It doubles from 10 ms up to 500 ms. Up to half of it
    /// is left out at random, so that callers that failed together do not return together.
    /// </summary>
    public static TimeSpan After(int failures) => Draw(failures, Random.Shared);

    internal static TimeSpan Draw(int failures, Random random)
    {
        int longest = Math.Min(MaxMilliseconds, FirstMilliseconds << (Math.Clamp(failures, 1, MaxDoublings + 1) - 1));
        return TimeSpan.FromMilliseconds(random.Next(longest / 2, longest + 1));
    }
}
