using System.Diagnostics;
using System.Text;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Benchmarks.Store;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Benchmarks.Sizes;

/// <summary>The time of each kind of read, over its time in the format of 0.5.0, which splits no value.</summary>
internal static class KeyReads
{
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(60);
    private static readonly RangeRequest All = new(new byte[1], new byte[1]);

    public static IEnumerable<(string Kind, double Ratio)> Measure(EventShape shape, int count, int rounds)
    {
        string[] names = [.. Enumerable.Range(0, count).Select(i => $"key-{i:D8}")];
        byte[][] keys = Array.ConvertAll(names, Encoding.UTF8.GetBytes);
        using LoneKeyspace packed = new(), whole = new(ClusterVersion.V4);
        (string, byte[])[] twice = [.. names.Concat(names).Select((name, i) => (name, shape.Next(i)))];
        packed.Put(twice);
        whole.Put(twice);
        (string, Action<ReadTransaction>)[] kinds =
        [
            ("get", read => Array.ForEach(keys, key => Range(read, new RangeRequest(key)))),
            ("in place", read => Array.ForEach(keys, key => ReadInPlace(read, key))),
            ("range", read => Range(read, All)),
            ("keys", read => Range(read, All with { KeysOnly = true })),
            ("old count", read => Range(read, All with { CountOnly = true, Revision = count })),
            ("sort", read => Range(read, All with { KeysOnly = true, SortTarget = RangeSortTarget.Mod })),
        ];
        foreach ((string kind, Action<ReadTransaction> read) in kinds)
        {
            double[] ratios = [.. Enumerable.Range(0, 2 * rounds).Select(_ => Time(packed, read) / Time(whole, read))];
            yield return (kind, Quantile.Median(ratios[rounds..]));
        }
    }

    private static void Range(ReadTransaction read, RangeRequest request)
    {
        RangeResult result = KeyspaceReader.Range(read, request, new(0, 0, 0, 0));
        ArgumentOutOfRangeException.ThrowIfZero(result.Count);
        for (int i = 0; i < result.KeyValues.Count && !request.KeysOnly; i++)
        {
            Use(result.KeyValues[i].Value.Span);
        }
    }

    // A reader that took only the length would never touch an unsplit value.
    private static void Use(ReadOnlySpan<byte> value) => ArgumentOutOfRangeException.ThrowIfZero(Workload.Sum(value));

    private static void ReadInPlace(ReadTransaction read, byte[] key)
    {
        using var scope = new JoinScope();
        KeyspaceReader.TryGet(read, key, out KeyRecord record);
        Use(record.Value);
    }

    private static TimeSpan Time(LoneKeyspace keyspace, Action<ReadTransaction> read)
    {
        (var clock, int passes) = (Stopwatch.StartNew(), 0);
        for (; clock.Elapsed < Turn; passes++)
        {
            using ReadTransaction snapshot = keyspace.Store.BeginRead();
            read(snapshot);
        }

        return clock.Elapsed / passes;
    }
}
