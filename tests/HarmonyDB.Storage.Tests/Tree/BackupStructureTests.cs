using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>
/// Backups whose checksums match although their content is wrong, as a faulty writer would make them.
/// </summary>
public sealed unsafe class BackupStructureTests
{
    private static readonly string CopyPath = Path.GetFullPath("/data/copy.hdb");
    private const int PageBytes = 4096;

    [Fact]
    public void Restore_NodeChangedBeforeItWasSealed_IsRejectedOrPassesTheChecker()
    {
        const int Seed = 5;
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        byte[] backup = CreateBackup(disk, out List<int> nodes);
        var random = new Random(Seed);
        var reasons = new List<string>();
        for (int i = 0; i < 1500; i++)
        {
            byte[] changed = [.. backup];
            int node = nodes[random.Next(nodes.Count)];

            // Slots are at the start of a page, and cells at its end.
            int offset = random.Next(2) == 0 ? random.Next(4, 120) : PageBytes - random.Next(1, 120);
            changed[node + offset] ^= (byte)(1 << random.Next(8));
            Seal(changed, node);
            try
            {
                StoreBackup.Restore(new MemoryStream(changed), CopyPath, disk);
            }
            catch (InvalidDataException e)
            {
                reasons.Add(e.Message);
                continue;
            }

            using (Store copy = Store.Open(CopyPath, new StoreOptions { Disk = disk, ReadOnly = true }))
            {
                Assert.True(copy.Check().IsHealthy, $"Seed {Seed}, change {i}: byte {offset} of the node at {node}");
            }

            disk.Delete(CopyPath);
        }

        string[] expected =
            ["is out of order", "beside the separator", "the child in slot", "the value of slot", "a tree is missing"];
        Assert.All(
            expected, text => Assert.Contains(reasons, reason => reason.Contains(text, StringComparison.Ordinal)));
        Assert.DoesNotContain(
            reasons, reason => reason.EndsWith("its checksum does not match.", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(63)]
    [InlineData(5000)]
    public void Receiver_PiecesOfAnySize_MakeTheSameStore(int pieceBytes)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        byte[] backup = CreateBackup(disk, out _);
        using (IDiskFile file = disk.Open(CopyPath, DiskFileMode.CreateNew))
        {
            var receiver = new BackupReceiver(file);
            foreach (byte[] piece in backup.Chunk(pieceBytes))
            {
                receiver.Append(piece);
            }

            receiver.Finish(storeId: null);
            Assert.Throws<InvalidDataException>(() => receiver.Append([0]));
        }

        using Store copy = Store.Open(CopyPath, new StoreOptions { Disk = disk });
        using var again = new MemoryStream();
        copy.Backup(again);
        Assert.Equal(backup, again.ToArray());
    }

    // Trees with branches, large values, a long key, no entries, and values that look like those of the tree of trees.
    private static byte[] CreateBackup(SimulatedDisk disk, out List<int> nodeOffsets)
    {
        using Store store = StoreFixture.Open(disk);
        StoreFixture.Fill(store, 0, 120, 100);
        using (WriteTransaction write = store.BeginWrite())
        {
            write.OpenTree("empty"u8);
            write.OpenTree("large"u8).Put([1], StoreFixture.Bytes(5000, 3));
            write.OpenTree("long"u8).Put(StoreFixture.Bytes(3000, 4), [1]);
            write.OpenTree("zeros"u8).Put([1], new byte[TreeRecord.SizeBytes]);
            write.Commit(Durability.Flushed);
        }

        using var stream = new MemoryStream();
        store.Backup(stream);
        byte[] backup = stream.ToArray();
        nodeOffsets = [];
        for (int offset = BackupFormat.HeaderBytes; offset + PageBytes < backup.Length; offset += PageBytes)
        {
            fixed (byte* page = &backup[offset])
            {
                if (PageHeader.ComputeChecksum(page, PageBytes) == PageHeader.Checksum(page))
                {
                    nodeOffsets.Add(offset);
                }
            }
        }

        return backup;
    }

    private static void Seal(byte[] backup, int nodeOffset)
    {
        fixed (byte* page = &backup[nodeOffset])
        {
            PageHeader.Seal(page, PageBytes);
        }

        BitConverter.TryWriteBytes(backup.AsSpan(^4), Crc32C.Compute(backup.AsSpan(..^4)));
    }
}
