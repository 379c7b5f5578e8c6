using System.Globalization;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Faults.SystemCalls;

/// <summary>
/// The same work for a log and a store, on whatever disk: once on the real one, with strace beside it, and once on the
/// simulated one, whose record is to be held against that. Nothing in it depends on time or chance.
/// </summary>
internal static class DiskScript
{
    private const int Batches = 60;
    private const int BatchEntries = 5;
    private const int PayloadBytes = 700;
    private const int SegmentBytes = 64 << 10;
    private const int Commits = 40;
    private const int CommitKeys = 50;
    private const string LogMark = "log durable to ";
    private const string StoreMark = "store durable to ";

    /// <summary>What <see cref="RunAlone"/> says before the error that ended it.</summary>
    public const string RefusedMark = "refused by the disk: ";

    private static LogOptions LogOptions => new() { OwnerId = 7, SegmentBytes = SegmentBytes };

    /// <summary>Does the work as a process of its own, which says what is durable as soon as it is.</summary>
    /// <returns>
    /// The exit code: 1 when the disk refused to continue. Any other exception is a defect: a node would not know what
    /// to do about it.
    /// </returns>
    public static int RunAlone(string folder)
    {
        try
        {
            Run(new SystemDisk(), folder, Console.WriteLine);
            return 0;
        }
        catch (IOException exception)
            when (exception is DiskFullException or DeviceFailedException or StoreFailedException)
        {
            Console.WriteLine(RefusedMark + exception.Message);
            return 1;
        }
    }

    /// <summary>Opens what a run left, and looks for what it had said to be durable.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="folder">The directory of the run.</param>
    /// <param name="said">The lines that it wrote.</param>
    /// <returns>What is missing or unsound; null if nothing is.</returns>
    public static string? FindLoss(Disk disk, string folder, IEnumerable<string> said)
    {
        var (logIndex, storeMark) = (0ul, 0ul);
        foreach (var line in said)
        {
            logIndex = line.StartsWith(LogMark, StringComparison.Ordinal)
                ? ulong.Parse(line.AsSpan(LogMark.Length), CultureInfo.InvariantCulture)
                : logIndex;
            storeMark = line.StartsWith(StoreMark, StringComparison.Ordinal)
                ? ulong.Parse(line.AsSpan(StoreMark.Length), CultureInfo.InvariantCulture)
                : storeMark;
        }

        using var log = SegmentedLog.Open(disk, folder, LogOptions);
        using var store = Store.Open(Path.Combine(folder, "store.hdb"), StoreOptions(disk));
        var report = store.Check();
        return log.LastIndex < logIndex ? $"LOST: the log ends at {log.LastIndex}, and {logIndex} was durable"
            : store.DurableMark < storeMark ? $"LOST: the store is at {store.DurableMark}, and {storeMark} was durable"
            : report.IsHealthy ? null
            : $"INVALID: {string.Join("; ", report.Problems)}";
    }

    /// <summary>Does the work in a directory that exists and is empty.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="folder">The directory.</param>
    /// <param name="tell">Receives reports of what is durable; optional.</param>
    public static void Run(Disk disk, string folder, Action<string>? tell = null)
    {
        RunLog(disk, folder, index => tell?.Invoke($"{LogMark}{index}"));
        RunStore(disk, Path.Combine(folder, "store.hdb"), mark => tell?.Invoke($"{StoreMark}{mark}"));
    }

    private static void RunLog(Disk disk, string folder, Action<ulong> tell)
    {
        var log = SegmentedLog.Open(disk, folder, LogOptions);
        for (var batch = 0; batch < Batches; batch++)
        {
            Append(log, log.LastIndex + 1, term: 1);
            if (batch % 3 == 0)
            {
                log.Flush();
                tell(log.LastIndex);
                log.PrepareNextSegment()?.Run();
            }
        }

        log.Flush();
        log.TruncatePrefix(log.LastIndex / 2);

        // A leader of a later term replaces the last batch.
        Append(log, log.LastIndex - 2, term: 2);
        log.Flush();
        tell(log.LastIndex);
        log.Close();

        log = SegmentedLog.Open(disk, folder, LogOptions);
        Append(log, log.LastIndex + 1, term: 2);
        log.Flush();
        tell(log.LastIndex);
        log.Reset(log.LastIndex + 100, 3, new LogHardState(3, 0, log.LastIndex + 100));
        Append(log, log.LastIndex + 1, term: 3);
        log.Flush();
        tell(log.LastIndex);
        log.Close();
    }

    private static void Append(SegmentedLog log, ulong from, ulong term)
    {
        var entries = new LogEntry[BatchEntries];
        for (var i = 0; i < entries.Length; i++)
        {
            var payload = new byte[PayloadBytes];
            Array.Fill(payload, (byte)(from + (ulong)i));
            entries[i] = new LogEntry(from + (ulong)i, term, 0, payload);
        }

        var hardState = log.HardState;
        log.Append(term > hardState.Term ? new LogHardState(term, 1, hardState.Commit) : null, entries);
    }

    private static StoreOptions StoreOptions(Disk disk) =>
        new() { Disk = disk, StoreId = new Guid(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11), IsLockedByCaller = true };

    private static void RunStore(Disk disk, string path, Action<ulong> tell)
    {
        using (var store = Store.Open(path, StoreOptions(disk)))
        {
            for (var commit = 0; commit < Commits; commit++)
            {
                Commit(store, commit, commit % 4 == 3 ? Durability.Flushed : Durability.Deferred);
                if (commit % 10 == 9)
                {
                    store.Checkpoint();
                }

                tell(store.DurableMark);
            }

            using (var transaction = store.BeginWrite())
            {
                transaction.OpenTree("t"u8).DeleteRange([], [0xff]);
                transaction.Commit(Durability.Flushed);
            }

            Commit(store, Commits, Durability.Flushed);
            store.Compact();
        }

        using var again = Store.Open(path, StoreOptions(disk));
        Commit(again, Commits + 1, Durability.Deferred);
        again.Checkpoint();
        tell(again.DurableMark);
    }

    private static void Commit(Store store, int commit, Durability durability)
    {
        using var transaction = store.BeginWrite();
        var tree = transaction.OpenTree("t"u8);
        Span<byte> key = stackalloc byte[sizeof(int)];
        var value = new byte[PayloadBytes];
        for (var i = 0; i < CommitKeys; i++)
        {
            // Scattered, so that pages split and are written again.
            System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(key, ((commit * CommitKeys) + i) * 7919 % 2003);
            Array.Fill(value, (byte)(commit + i));
            tree.Put(key, value);
        }

        transaction.Mark = (ulong)commit + 1;
        transaction.Commit(durability);
    }
}
