using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Reads;

/// <summary>A value. Its JSON has 200 bytes.</summary>
internal sealed record Customer(string Id, int Visits, string Notes);

/// <summary>Callers that each read and decode one random value after the other.</summary>
internal abstract class ReadLoad
{
    protected static IReadOnlyList<Customer> Customers => field ??=
        [.. Enumerable.Range(0, 10_000).Select(i => new Customer($"customer-{i:D5}", 10_000 + i, new('x', 151)))];

    /// <summary>Runs the command that a line names, and returns its figure.</summary>
    public virtual async Task<double[]> RunAsync(string line)
    {
        switch (line.Split(' '))
        {
            case ["fill"]:
                await FillAsync();
                return [Customers.Count];
            case ["rate", .. var rest]:
                return [await RateAsync(rest, ReadOneAsync)];
            case ["median-us", var milliseconds]:
                var calls = await Links.Calls.MeasureAsync(
                    () => ReadAsync(Customers[Random.Shared.Next(Customers.Count)].Id).AsTask(),
                    TimeSpan.FromMilliseconds(Number(milliseconds)));
                return [1000 * calls.MedianMilliseconds()];
            case [JitTime.Command]:
                return [Environment.ProcessId];
            default:
                throw new FormatException($"Unknown command '{line}'.");
        }
    }

    /// <summary>Stores all <see cref="Customers"/>.</summary>
    protected abstract Task FillAsync();

    protected abstract ValueTask<Customer?> ReadAsync(string id);

    /// <summary>The reads a second of callers that each make one after the other.</summary>
    /// <param name="arguments">The number of callers, the milliseconds and the seed.</param>
    /// <param name="read">Makes and checks one read.</param>
    protected static async Task<double> RateAsync(string[] arguments, Func<Random, ValueTask> read)
    {
        int callers = Number(arguments[0]);
        int milliseconds = Number(arguments[1]);
        int seed = Number(arguments[2]);
        var clock = Stopwatch.StartNew();
        long[] counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(caller => Task.Run(async () =>
        {
            var random = new Random((seed * callers) + caller);
            long count = 0;
            for (; clock.ElapsedMilliseconds < milliseconds; count++)
            {
                await read(random);
            }

            return count;
        })));
        return counts.Sum() / clock.Elapsed.TotalSeconds;
    }

    private static int Number(string text) => int.Parse(text, provider: null);

    private async ValueTask ReadOneAsync(Random random)
    {
        Customer expected = Customers[random.Next(Customers.Count)];
        if ((await ReadAsync(expected.Id))?.Visits != expected.Visits)
        {
            throw new InvalidOperationException($"{this} returned a wrong value for {expected.Id}.");
        }
    }
}
