using HarmonyDB.Benchmarks.Journal;

namespace HarmonyDB.Benchmarks.Sizes;

/// <summary>Measures the space of random keys of 20 bytes, in a keyspace of its own.</summary>
internal static class KeySizes
{
    /// <summary>The store's bytes for each key once compacted: when new, and after three random puts a key.</summary>
    public static (double New, double Overwritten) Measure(EventShape shape, int count)
    {
        using var keyspace = new LoneKeyspace();
        var random = new Random(1);
        string[] keys = [.. Enumerable.Range(0, count).Select(_ => random.GetHexString(20))];
        double whenNew = Write(Enumerable.Range(0, count));
        return (whenNew, Write(Enumerable.Range(0, 3 * count).Select(_ => random.Next(count))));

        double Write(IEnumerable<int> numbers)
        {
            keyspace.Put(numbers.Select(i => (keys[i], shape.Next(i))));
            keyspace.Apply([new() { Compact = new() { Revision = keyspace.Machine.Revision } }]);
            while (keyspace.Machine.State.IsSweeping)
            {
                keyspace.Apply([new() { Compact = new() { SweepOnly = true } }]);
            }

            return (double)keyspace.Store.Statistics.UsedPageCount * keyspace.Store.PageSizeBytes / count;
        }
    }
}
