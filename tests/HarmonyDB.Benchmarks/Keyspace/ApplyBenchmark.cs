using System.Buffers.Binary;
using System.Diagnostics;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Keyspace;

/// <summary>
/// <c>apply</c>: log entries of many puts applied to a store in one thread, with deferred durability: the work of the
/// state machine and the tree, without log, network or flush. Keys of 24 bytes, values of 256.
/// </summary>
internal static class ApplyBenchmark
{
    private const int CommandsPerEntry = 256;
    private const int EntriesPerCommit = 4;
    private const int ValueBytes = 256;

    // As a node has it.
    private const long UnwrittenBytesMaximum = 48 << 20;

    /// <summary>Runs the benchmark.</summary>
    /// <param name="keys">How many keys there are.</param>
    /// <param name="rounds">How often each is replaced, in random order.</param>
    /// <param name="directory">Where the store is made and deleted again.</param>
    public static int Run(int keys, int rounds, string directory)
    {
        var path = Path.Combine(directory, $"harmony-apply-{Environment.ProcessId}.hdb");
        try
        {
            using var store = HarmonyDB.Storage.Tree.Store.Open(
                path, new StoreOptions { MaximumUnwrittenBytes = UnwrittenBytesMaximum });
            var stateMachine = new KeyspaceStateMachine(store);
            var order = Enumerable.Range(0, keys).ToArray();
            var figures = new Figures();
            figures.Add("apply-new", Apply(stateMachine, order), "puts/s");
            var random = new Random(1);
            var rates = new List<double>();
            for (var round = 0; round < rounds; round++)
            {
                random.Shuffle(order);
                store.Checkpoint();
                rates.Add(Apply(stateMachine, order));
            }

            rates.Sort();
            figures.Add("apply-replace", rates[rates.Count / 2], "puts/s");
            figures.Print(Console.Out);
            return 0;
        }
        finally
        {
            File.Delete(path);
            File.Delete(path + ".lock");
        }
    }

    private static double Apply(KeyspaceStateMachine stateMachine, int[] keys)
    {
        var entries = keys.Chunk(CommandsPerEntry).Select(Entry).ToList();
        var started = Stopwatch.GetTimestamp();
        foreach (var some in entries.Chunk(EntriesPerCommit))
        {
            using var batch = stateMachine.BeginApply();
            var index = stateMachine.AppliedIndex;
            foreach (var entry in some)
            {
                batch.Apply(++index, entry);
            }

            batch.Commit();
        }

        return Math.Round(keys.Length / Stopwatch.GetElapsedTime(started).TotalSeconds);
    }

    private static byte[] Entry(int[] keys)
    {
        var batch = new CommandBatch();
        foreach (var number in keys)
        {
            var key = new byte[24];
            BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(8), (ulong)number * 0x9E37_79B9_7F4A_7C15);
            var value = new byte[ValueBytes];
            BinaryPrimitives.WriteInt32LittleEndian(value, number);
            batch.Commands.Add(new Command
            {
                Put = new PutCommand
                {
                    Key = UnsafeByteOperations.UnsafeWrap(key),
                    Value = UnsafeByteOperations.UnsafeWrap(value),
                },
            });
        }

        return batch.ToByteArray();
    }
}
