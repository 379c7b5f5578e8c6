using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Sizes;

/// <summary>A keyspace in a temporary store, without a cluster.</summary>
internal sealed class LoneKeyspace : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public LoneKeyspace(int clusterVersion = ClusterVersion.Newest)
    {
        Store = Storage.Tree.Store.Open(_folder.File("store.hdb"), new StoreOptions());
        Machine = new KeyspaceStateMachine(Store);
        using ApplyBatch first = Machine.BeginApply();
        NodeIdentity self = new("n1", "127.0.0.1:4053", [], Guid.Empty, 0, 0);
        first.ApplyConfiguration(1, ClusterConfiguration.Initial(1, [self]).WithVersion(clusterVersion).ToPayload());
        first.Commit();
    }

    public Storage.Tree.Store Store { get; }

    public KeyspaceStateMachine Machine { get; }

    public void Put(IEnumerable<(string Key, byte[] Value)> pairs)
    {
        IEnumerable<Command> puts = pairs.Select(pair => new Command
        {
            Put = new() { Key = ByteString.CopyFromUtf8(pair.Key), Value = ByteString.CopyFrom(pair.Value) },
        });
        foreach (Command[] chunk in puts.Chunk(64))
        {
            Apply(chunk);
        }
    }

    public void Apply(IEnumerable<Command> commands)
    {
        using ApplyBatch batch = Machine.BeginApply();
        batch.Apply(Machine.AppliedIndex + 1, new CommandBatch { Commands = { commands } }.ToByteArray());
        batch.Commit();
    }

    public void Dispose()
    {
        Store.Dispose();
        _folder.Dispose();
    }
}
