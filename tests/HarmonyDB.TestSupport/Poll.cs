using System.Diagnostics;

namespace HarmonyDB.Testing;

/// <summary>Awaits what real threads bring about in their own time.</summary>
public static class Poll
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(50);
    private const int MinIntervalMs = 5;
    private const int MaxIntervalMs = 25;

    /// <summary>Waits until a condition holds.</summary>
    /// <param name="what">The condition in words, for the failure.</param>
    /// <param name="condition">Asked again and again.</param>
    /// <exception cref="TimeoutException">It did not hold in time.</exception>
    public static Task UntilAsync(string what, Func<bool> condition) =>
        UntilAsync(what, () => Task.FromResult(condition()));

    /// <inheritdoc cref="UntilAsync(string, Func{bool})"/>
    public static async Task UntilAsync(string what, Func<Task<bool>> condition)
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            if (waited.Elapsed > Limit)
            {
                throw new TimeoutException($"Waited {Limit.TotalSeconds} s in vain until {what}.");
            }

            // A long wait asks less often, and leaves the CPUs to the other tests.
            await Task.Delay((int)Math.Clamp(waited.ElapsedMilliseconds / 20, MinIntervalMs, MaxIntervalMs));
        }
    }
}
