using Google.Protobuf;
using HarmonyDB.Benchmarks.Journal;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Sizes;

/// <summary>Measures the space of random keys of 20 bytes, in a keyspace of its own.</summary>
internal static class KeySizes
{
    /// <summary>The store's bytes for each key once compacted: when new, and after three random puts a key.</summary>
    public static (double New, double Overwritten) Measure(EventShape shape, int count)
    {
        using var folder = new TemporaryFolder();
        using var store = Storage.Tree.Store.Open(folder.File("store.hdb"), new StoreOptions());
        var keyspace = new KeyspaceStateMachine(store);
        using (ApplyBatch first = keyspace.BeginApply())
        {
            NodeIdentity self = new("n1", "127.0.0.1:4053", [], Guid.Empty, 0, 0);
            first.ApplyConfiguration(1, ClusterConfiguration.Initial(1, [self]).ToPayload());
            first.Commit();
        }

        var random = new Random(1);
        string[] keys = [.. Enumerable.Range(0, count).Select(_ => random.GetHexString(20))];
        double whenNew = Write(Enumerable.Range(0, count));
        return (whenNew, Write(Enumerable.Range(0, 3 * count).Select(_ => random.Next(count))));

        double Write(IEnumerable<int> numbers)
        {
            foreach (int[] chunk in numbers.Chunk(64))
            {
                Apply(keyspace, chunk.Select(i => new Command
                {
                    Put = new() { Key = ByteString.CopyFromUtf8(keys[i]), Value = ByteString.CopyFrom(shape.Next(i)) },
                }));
            }

            Apply(keyspace, [new() { Compact = new() { Revision = keyspace.Revision } }]);
            while (keyspace.State.IsSweeping)
            {
                Apply(keyspace, [new() { Compact = new() { SweepOnly = true } }]);
            }

            return (double)store.Statistics.UsedPageCount * store.PageSizeBytes / count;
        }
    }

    private static void Apply(KeyspaceStateMachine keyspace, IEnumerable<Command> commands)
    {
        using ApplyBatch batch = keyspace.BeginApply();
        batch.Apply(keyspace.AppliedIndex + 1, new CommandBatch { Commands = { commands } }.ToByteArray());
        batch.Commit();
    }
}
