using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>A snapshot of a volume. Each node that mounts it gets a copy.</summary>
/// <param name="Disk">Its files.</param>
/// <param name="Timeline">The history that they belong to.</param>
/// <param name="Kind">How a copy relates to its member.</param>
internal sealed record VolumeImage(SimulatedDisk Disk, Timeline Timeline, VolumeKind Kind)
{
    /// <summary>Its identity file; null if no node has started on it.</summary>
    public StoredIdentity? Identity => IdentityFile.Read(Disk, SimulatedSettings.DataDirectory);

    /// <summary>Backs up a running node, and restores the backup as <see cref="SnapshotFile"/> does.</summary>
    public static VolumeImage Restore(ClusterSimulation simulation, SimulatedNode source, SimulatedRandom random)
    {
        const string Directory = SimulatedSettings.DataDirectory;
        using var backup = new MemoryStream();
        using ReadTransaction state = source.Files!.Store.BeginRead();
        source.Files.Store.Backup(state, backup);
        backup.Position = 0;

        // By default the ids come from the OS, and the revision from its clock.
        var options = new NewClusterOptions { Name = "local", RaftAddress = "localhost:4053", KeepRevision = true };
        ulong id = random.NextUInt64();
        var cluster = NewCluster.OfOne(options, new Guid([.. BitConverter.GetBytes(id), .. "restored"u8]), id | 1);
        SimulatedDisk disk = simulation.Keep(simulation.NewDisk(random));
        disk.CreateDirectory(Directory);
        StoreBackup.Restore(backup, NodeFiles.StorePath(Directory), disk, cluster.Identity.BirthId);
        using var store = Store.Open(NodeFiles.StorePath(Directory), new StoreOptions { Disk = disk });
        using SegmentedLog log = NewCluster.OpenLog(disk, Directory, cluster.Identity.BirthId);
        cluster.Found(store, log, ClusterVersion.Newest);
        IdentityFile.Write(disk, Directory, cluster.Identity);

        byte[] members = new Keyspace.KeyspaceStateMachine(store).Configuration.Payload;
        IEnumerable<Entry> entries = source.Timeline.Log.Entries.Take((int)state.Mark)
            .Append(new Entry(new LogIndex(state.Mark + 1), new Term(1), EntryKind.Configuration, members));
        return new VolumeImage(disk, new Timeline(simulation, source.Site, entries, random), VolumeKind.Restored);
    }
}

/// <summary>Where a volume comes from, which decides what may become of it.</summary>
internal enum VolumeKind
{
    /// <summary>It has everything that its member has ever acknowledged.</summary>
    Original,

    /// <summary>It was copied while its member ran, and the member has continued.</summary>
    Copy,

    /// <summary>It holds only a backup, which still exists.</summary>
    Restored,
}
