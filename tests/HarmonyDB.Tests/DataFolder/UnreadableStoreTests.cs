using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>
/// A device that cannot read a page of the store: a node that runs cannot tell whether the page is lost, or the device
/// away.
/// </summary>
public sealed class UnreadableStoreTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void B24_Open_DeviceCouldNotReadAPageWhileTheNodeRan_StoreIsSetAsideIfItStillCannot(bool isBack)
    {
        using SimulatedDisk disk = Member(lastIndex: 5);
        byte[] page;
        using (NodeFiles files = Open(disk))
        {
            using ApplyBatch batch = Apply(files, 5);
            batch.Commit();
            files.Store.Checkpoint();
            page = Read(disk, StorePath)[(3 * 4096)..(4 * 4096)];
            disk.MakeUnreadable(StorePath, 3 * 8);
            files.NoteFailure(new StoreDamagedException(StorePath, new PageId(3), "the device cannot read it"));
        }

        if (isBack)
        {
            using IDiskFile store = disk.Open(StorePath, DiskFileMode.OpenOrCreate);
            store.Write(3 * 4096, page);
        }

        using NodeFiles again = Open(disk);
        Assert.Equal(isBack ? 5ul : 0ul, again.Keyspace.AppliedIndex);
        Assert.Equal(!isBack, disk.DirectoryExists(DataDirectory + "/quarantine"));
        Assert.False(disk.FileExists(Path.Combine(DataDirectory, "store.damaged")));
    }
}
