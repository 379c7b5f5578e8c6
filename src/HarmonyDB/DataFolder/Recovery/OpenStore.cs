using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>A store and the keyspace in it.</summary>
internal sealed record OpenStore(Store Store, KeyspaceStateMachine Keyspace) : IDisposable
{
    private const int PlaceholderBytes = 1 << 20;

    /// <summary>The damage that the start has confirmed.</summary>
    public DamagedPage? DamagedPage { get; init; }

    /// <summary>Why the member's store cannot be used, if this is only a placeholder.</summary>
    public string? Loss { get; private init; }

    /// <summary>An empty store in memory, so that a member can vote without its store and without disk space.</summary>
    public static OpenStore Placeholder(string loss, string path, int maxReaders)
    {
        var memory = new MemoryDisk(PlaceholderBytes);
        var store = Store.Open(path, new StoreOptions { Disk = memory, MaximumReaders = maxReaders });
        return new OpenStore(store, new KeyspaceStateMachine(store)) { Loss = loss };
    }

    /// <inheritdoc/>
    public void Dispose() => Store.Dispose();
}
