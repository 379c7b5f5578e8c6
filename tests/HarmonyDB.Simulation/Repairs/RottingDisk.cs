using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>Aims damage at a part of one member's files, and says whether they are intact again.</summary>
internal sealed class RottingDisk(Orchestrator world, SimulatedNode node, SimulatedRandom random)
{
    private const int PageBytes = 4096;

    private long? _historyOffset;
    private string? _segment;

    private SimulatedDisk Device => node.Disk.Device;

    private string StorePath => NodeFiles.StorePath(node.DataDirectory);

    /// <summary>Whether the running member has no damage, known or latent.</summary>
    public bool IsIntact => node.Files is { Findings.Damage: null } files
        && files.Store.Check().IsHealthy && files.Store.IsMetadataIntact()
        && IdentityFile.Matches(Device, node.DataDirectory, files.Identity)
        && (_segment is null || !Device.FileExists(_segment));

    public void Strike(Rot rot)
    {
        world.Simulation.Note(node.Number, $"gets {rot}");
        node.Disk.WasDamaged |= rot > Rot.WrongRead;
        Store store = node.Files!.Store;
        store.Checkpoint();
        switch (rot)
        {
            case Rot.WrongRead:
                Device.InjectReadFault(1 + random.Next(60), DiskReadFault.Misdirected);
                node.Scrub();
                Device.ClearReadFault();
                break;
            case Rot.Identity:
                Device.FlipBits(Path.Combine(node.DataDirectory, IdentityFile.FileName), 30, 1);
                break;
            case Rot.Metadata:
                FlipPages(SpaceMapPage(), 0, 1);
                break;
            case Rot.SpaceMapAtStart:
                WhileDown(() => FlipPages(SpaceMapPage()));
                break;
            case Rot.Log or Rot.LogAtStart:
                StrikeLog(restarts: rot == Rot.LogAtStart);
                break;
            case Rot.History or Rot.LatentHistory:
                _historyOffset = FlipPages(WriteUnreadPage(store));
                node.Disk.Evict(store);
                break;
            case Rot.CurrentKeys:
                FlipPages(RootOf(store, KeyspaceLayout.LatestTree));
                node.Disk.Evict(store);
                break;
            case Rot.MetaPagesAtStart:
                WhileDown(() => FlipPages(0, 1));
                break;
            case Rot.MissingFiles:
                WhileDown(() => Array.ForEach([StorePath, $"{node.DataDirectory}/configuration"], Device.Delete));
                break;
        }
    }

    /// <summary>The device returns the right bytes of the history again, as after a cable was replaced.</summary>
    public void Mend()
    {
        if (_historyOffset is { } offset && !node.Files!.Store.Check().IsHealthy)
        {
            world.Simulation.Note(node.Number, "is mended");
            Device.FlipBits(StorePath, offset, 1);
        }
    }

    // The load has so few keys that it reads all of their history. This tree stands for the data that it never needs.
    private static ulong WriteUnreadPage(Store store)
    {
        using (WriteTransaction write = store.BeginWrite())
        {
            write.OpenTree("unread"u8).Put("key"u8, "value"u8);
            write.Commit(Durability.Flushed);
        }

        return RootOf(store, "unread"u8);
    }

    private static ulong RootOf(Store store, ReadOnlySpan<byte> tree)
    {
        using ReadTransaction read = store.BeginRead();
        read.TreeOfTrees.TryGet(tree, out ReadOnlySpan<byte> record);
        return BitConverter.ToUInt64(record);
    }

    private ulong SpaceMapPage()
    {
        using IDiskFile file = Device.Open(StorePath, DiskFileMode.ReadOnly);
        return RecoveredMetas.Read(file).Newest.MapRoot;
    }

    private long FlipPages(params ulong[] pages)
    {
        long[] offsets = Array.ConvertAll(pages, page => ((long)page * PageBytes) + 40);
        Array.ForEach(offsets, offset => Device.FlipBits(StorePath, offset, 1));
        return offsets[0];
    }

    // The header or one of the first records of a segment, if later entries there are applied.
    private void StrikeLog(bool restarts)
    {
        const int Margin = 8;
        Segment segment = node.Files!.Log.ListFlushed()[0].Segment;
        if (segment.EntryCount > Margin && segment.FirstEntry + Margin < node.Files.Store.DurableMark)
        {
            long offset = random.Chance(200) ? 100 : segment.Locate(segment.FirstEntry).Offset + random.Next(32);
            Device.FlipBits(_segment = segment.File.Path, offset, 1);
            node.Disk.HasRottenEntries = true;
            if (restarts)
            {
                WhileDown(() => { });
            }
        }
    }

    private void WhileDown(Action damage)
    {
        world.Kill(node);
        damage();
        node.Start();
    }
}
