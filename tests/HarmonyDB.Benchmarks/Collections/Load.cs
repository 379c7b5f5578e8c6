using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>Callers that each repeat one operation, and wait for it before the next.</summary>
internal abstract class Load
{
    /// <summary>The entries that the updates choose from.</summary>
    protected const int Entries = 10_000;

    /// <summary>The body of an entry, and of an item.</summary>
    protected static readonly string Text = new('x', 100);

    private long _completed;

    /// <summary>Measures operations per second, and then checks that each took effect once.</summary>
    /// <exception cref="InvalidOperationException">The stored data does not match the operations.</exception>
    public async Task<double> RateAsync(int callers, TimeSpan duration, CancellationToken cancellationToken)
    {
        await PrepareAsync();
        long started = Stopwatch.GetTimestamp();
        int[] counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => Task.Run(
            async () => await Operations(caller)
                .TakeWhile(_ => Stopwatch.GetElapsedTime(started) < duration)
                .CountAsync(cancellationToken) + 1,
            cancellationToken)));
        double rate = counts.Sum() / Stopwatch.GetElapsedTime(started).TotalSeconds;
        _completed += counts.Sum();
        return await IsConsistentAsync(_completed)
            ? rate
            : throw new InvalidOperationException($"{GetType().Name} did not store its {_completed} operations.");
    }

    /// <summary>Runs before each measurement.</summary>
    protected virtual Task PrepareAsync() => Task.CompletedTask;

    /// <summary>Yields after each operation of one caller, without end.</summary>
    protected abstract IAsyncEnumerable<bool> Operations(int caller);

    /// <summary>Whether the stored data is what so many operations in all leave.</summary>
    protected abstract Task<bool> IsConsistentAsync(long operations);
}

/// <summary>An entry of the update load. Each update gives it another owner, so its index entry moves.</summary>
internal sealed record Account(int Owner, long Updates, string Text)
{
    public Account Updated(Random random) => this with { Owner = random.Next(1000), Updates = Updates + 1 };
}
