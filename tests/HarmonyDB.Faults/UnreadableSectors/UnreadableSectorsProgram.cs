using System.Buffers.Binary;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.UnreadableSectors;

/// <summary>
/// <c>unreadable-sectors</c> (B24): a real device can no longer read beyond its first region, where the rest of a store
/// is. Touched in a mapping, that would end the process. Each record is read right or refused, and salvage saves those
/// that can be read.
/// </summary>
internal static class UnreadableSectorsProgram
{
    private const int Records = 100_000;
    private const int RecordsPerCommit = 1_000;
    private const int ValueBytes = 1_000;
    private const long DeviceBytes = 256L << 20;

    // Before this come the file system's own tables, and most of the store.
    private const long ReadableBytes = 80L << 20;

    private static readonly string[] MakeFileSystem = ["mkfs.ext4", "-q", "-F"];

    public static int Run(CancellationToken cancellationToken)
    {
        if (LoopFileSystem.Obstacle(MakeFileSystem) is { } obstacle)
        {
            return Skip.Because($"unreadable-sectors: {obstacle}");
        }

        var folder = Directory.CreateTempSubdirectory("harmony-sectors-").FullName;
        try
        {
            using var device = LoopFileSystem.Create(
                Path.Combine(folder, "image"), Path.Combine(folder, "mounted"), DeviceBytes, MakeFileSystem);
            var path = Path.Combine(device.MountPoint, "store.hdb");
            Fill(path);
            device.LoseTail(ReadableBytes);
            var (read, wrong) = ReadEach(path, cancellationToken);
            var salvaged = StoreSalvage.Run(
                path, Path.Combine(folder, "salvaged.hdb"), new SystemDisk(), progress: null, cancellationToken);

            var figures = new Figures();
            figures.Add("unreadable-sectors-records", Records, "records");
            figures.Add("unreadable-sectors-read", read, "records");
            figures.Add("unreadable-sectors-wrong", wrong, "records");
            figures.Add("unreadable-sectors-salvaged", salvaged.Trees.Sum(tree => tree.CopiedRecords), "records");
            figures.Print(Console.Out);
            if (read is 0 or Records)
            {
                Console.WriteLine("FAILED: it proved nothing: the device reads all of the store, or nothing");
                return 1;
            }

            var isGood = wrong == 0 && salvaged.Trees.Sum(tree => tree.CopiedRecords) == read;
            Console.WriteLine(
                isGood ? "ok: what the device cannot read is refused, the rest is read and salvaged" : "FAILED");
            return isGood ? 0 : 1;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static void Fill(string path)
    {
        using var store = Store.Open(path, new StoreOptions { Disk = new SystemDisk() });
        var (key, value) = (new byte[sizeof(int)], new byte[ValueBytes]);
        for (var record = 0; record < Records;)
        {
            // Many commits: what each of them changes, as the root, stays in the first part of the file.
            using var transaction = store.BeginWrite();
            var tree = transaction.OpenTree("t"u8);
            for (var i = 0; i < RecordsPerCommit; i++, record++)
            {
                BinaryPrimitives.WriteInt32BigEndian(key, record);
                value.AsSpan().Fill((byte)record);
                tree.Put(key, value);
            }

            transaction.Commit(Durability.Flushed);
        }
    }

    private static (int Read, int Wrong) ReadEach(string path, CancellationToken cancellationToken)
    {
        using var store = Store.Open(path, new StoreOptions { Disk = new SystemDisk(), ReadOnly = true });
        using var reader = store.BeginRead();
        reader.TryOpenTree("t"u8, out var tree);
        var key = new byte[sizeof(int)];
        var (read, wrong) = (0, 0);
        for (var record = 0; record < Records; record++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            BinaryPrimitives.WriteInt32BigEndian(key, record);
            try
            {
                var isRight = tree.TryGet(key, out var value) && value.Length == ValueBytes
                    && !value.ContainsAnyExcept((byte)record);
                (read, wrong) = isRight ? (read + 1, wrong) : (read, wrong + 1);
            }
            catch (StoreDamagedException)
            {
                // Refused, as it should be.
            }
        }

        return (read, wrong);
    }
}
