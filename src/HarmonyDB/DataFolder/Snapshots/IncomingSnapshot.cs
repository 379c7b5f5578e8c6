using System.Globalization;
using HarmonyDB.Keyspace;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The directory <c>incoming/</c>, where a snapshot is written into a store file as it arrives. The file is named after
/// its transfer until it is complete, and then after its last entry. SnapshotActor and the simulator both run this
/// class.
/// </summary>
/// <remarks>
/// For one thread at a time. These steps survive a crash at any point: the store is complete and durable here → the log
/// is reset to begin after it (<see cref="LogWriter.Install"/>) → it is renamed over the node's store → the directory
/// is flushed. Before the second step recovery deletes it, and after it recovery repeats the third.
/// </remarks>
/// <param name="disk">The disk.</param>
/// <param name="dataDirectory">The node's data directory.</param>
/// <param name="storeId">The identity of the node's store.</param>
/// <param name="flushEveryBytes">How much is written between two flushes.</param>
internal sealed class IncomingSnapshot(Disk disk, string dataDirectory, Guid storeId, int flushEveryBytes) : IDisposable
{
    private const string PartialExtension = ".partial";

    private readonly string _directory = DirectoryIn(dataDirectory);
    private IDiskFile? _file;
    private BackupReceiver? _receiver;
    private SnapshotRoom _expectedRoom;

    /// <summary>Whether a complete snapshot must match its recorded state hash.</summary>
    public bool ChecksHash { get; set; } = true;

    /// <summary>Whether the last operation failed for lack of space, and what would help.</summary>
    public SnapshotRoom Room { get; private set; }

    /// <summary>Frees space for a store file of so many bytes, and says whether it fits then.</summary>
    public Func<long, SnapshotRoom> MakeRoom { get; init; } = _ => SnapshotRoom.Enough;

    /// <summary>
    /// How many bytes of the snapshot have been accepted, as reported to <see cref="Replica.SnapshotWritten"/>.
    /// </summary>
    public long LengthBytes => _receiver?.LengthBytes ?? 0;

    /// <summary>
    /// Verifies and writes a chunk of the stream. The chunk at offset 0 replaces the directory's content.
    /// </summary>
    /// <returns>Null, or why the snapshot cannot be used. It is deleted then.</returns>
    /// <exception cref="DeviceFailedException">The device failed: the node stops.</exception>
    public string? Write(WriteSnapshotEffect part) => Attempt(() =>
    {
        if (part.Offset == 0)
        {
            Begin(part.Resumable);
            _expectedRoom = MakeRoom(BackupReceiver.EstimateFileBytes(part.Data.Span, part.TotalBytes));

            // A member that is being repaired still appends, and must not fill its disk in vain.
            if (_expectedRoom != SnapshotRoom.Enough && part.Resumable is { IsRepair: true })
            {
                Room = _expectedRoom;
                throw new InvalidDataException($"the disk has no space for its {part.TotalBytes >> 10} KiB");
            }
        }

        if (part.Offset != Receiver.LengthBytes)
        {
            throw new InvalidOperationException(
                $"A chunk at {part.Offset} does not follow the {LengthBytes} received.");
        }

        Receiver.Append(part.Data.Span);
    });

    /// <summary>Verifies what was received before the node started, and continues after it.</summary>
    /// <param name="resume">The transfer.</param>
    /// <param name="stopping">Ends the verification, which can take minutes. The file stays for the next start.</param>
    /// <inheritdoc cref="Write"/>
    /// <exception cref="OperationCanceledException">The node stops.</exception>
    public string? Resume(ResumeSnapshotEffect resume, CancellationToken stopping = default) => Attempt(() =>
    {
        try
        {
            Open(resume.Transfer, DiskFileMode.Open);
            Receiver.Resume(stopping);
        }
        catch (IOException e) when (e is not (DiskFullException or DeviceFailedException or DiskStoppedException))
        {
            throw new InvalidDataException($"what was received before the restart cannot be read: {e.Message}", e);
        }
    });

    /// <summary>Makes the complete snapshot a durable store, still in this directory.</summary>
    /// <param name="check">The snapshot's last entry.</param>
    /// <param name="stopping">Ends the comparison with its state hash, which can take minutes.</param>
    /// <inheritdoc cref="Write"/>
    /// <exception cref="OperationCanceledException">The node stops.</exception>
    public string? Check(CheckSnapshotEffect check, CancellationToken stopping = default) => Attempt(() =>
    {
        ulong mark = Receiver.Finish(storeId).Mark;
        if (mark != check.Index.Value)
        {
            throw new InvalidDataException($"it has applied entry {mark} instead of {check.Index}");
        }

        string partial = _file!.Path;
        Dispose();
        if (ChecksHash && ContentCheck.FindMismatch(disk, partial, stopping) is { } mismatch)
        {
            throw new InvalidDataException($"its sender's store is damaged. {mismatch} Unless that member "
                + "rebuilds it, replace the member, or run harmony recover --skip-hash-check "
                + "(docs/operate/recovery.md).");
        }

        disk.Rename(partial, StorePath(_directory, check.Index.Value, check.Term.Value));
        disk.FlushDirectory(_directory);
    });

    /// <summary>Deletes the directory's content.</summary>
    /// <exception cref="DeviceFailedException">The device failed: the node stops.</exception>
    public void Discard()
    {
        try
        {
            Dispose();
            DiscardAll(disk, dataDirectory);
        }
        catch (DiskFullException)
        {
            // Some file systems need space to delete. Any remainder is deleted at the next snapshot or start.
        }
    }

    /// <summary>Closes the file, and leaves it for the next start.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        _file = null;
        _receiver = null;
    }

    /// <summary>Replaces the node's store with the complete one here, durably.</summary>
    internal static void ReplaceStore(Disk disk, string dataDirectory, ulong index, ulong term)
    {
        string directory = DirectoryIn(dataDirectory);
        ReplacedStores.MoveAside(disk, dataDirectory);
        disk.Rename(StorePath(directory, index, term), NodeFiles.StorePath(dataDirectory));
        FlushReplacement(disk, dataDirectory);
    }

    /// <summary>Makes a rename from this directory durable, also if an earlier process made it.</summary>
    internal static void FlushReplacement(Disk disk, string dataDirectory)
    {
        if (disk.DirectoryExists(DirectoryIn(dataDirectory)))
        {
            disk.FlushDirectory(dataDirectory);
            disk.FlushDirectory(DirectoryIn(dataDirectory));
        }
    }

    /// <summary>Whether the store that the log begins after is here.</summary>
    internal static bool IsComplete(Disk disk, string dataDirectory, SegmentedLog log) => log.FirstIndex > 1
        && disk.FileExists(StorePath(DirectoryIn(dataDirectory), log.FirstIndex - 1, log.TermAt(log.FirstIndex - 1)));

    /// <summary>The transfer that was interrupted when the node stopped, if it can be resumed.</summary>
    internal static PartialSnapshot? FindPartial(Disk disk, string dataDirectory)
    {
        if (Files(disk, dataDirectory).ToArray() is not [{ } path] || TransferOf(path) is not { } transfer)
        {
            return null;
        }

        using IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
        return new PartialSnapshot(transfer, file.LengthBytes);
    }

    /// <summary>Deletes snapshots that were not installed (R47).</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="dataDirectory">The node's data directory.</param>
    /// <param name="keepsPartial">Whether one that can be resumed stays, provided that it is the only file.</param>
    internal static void DiscardAll(Disk disk, string dataDirectory, bool keepsPartial = false)
    {
        if (!keepsPartial || FindPartial(disk, dataDirectory) is null)
        {
            Array.ForEach([.. Files(disk, dataDirectory)], disk.Delete);
        }
    }

    private BackupReceiver Receiver => _receiver ?? throw new InvalidDataException("its beginning was not received");

    internal static string DirectoryIn(string dataDirectory) => Path.Combine(dataDirectory, "incoming");

    internal static string StorePath(string directory, ulong index, ulong term) =>
        Path.Combine(directory, $"{index}-{term}.hdb");

    internal static IEnumerable<string> Files(Disk disk, string dataDirectory)
    {
        string directory = DirectoryIn(dataDirectory);
        return disk.DirectoryExists(directory)
            ? disk.ListFiles(directory).Select(name => Path.Combine(directory, name))
            : [];
    }

    private static string NameOf(SnapshotTransfer? resumable) => resumable is { } transfer
        ? $"{transfer.Sender.Value}-{transfer.Term.Value}-{transfer.Id}-{transfer.Index.Value}{PartialExtension}"
        : "stream";

    private static SnapshotTransfer? TransferOf(string path)
    {
        ulong[] numbers =
        [
            .. Path.GetFileNameWithoutExtension(path).Split('-')
                .Select(part => ulong.TryParse(part, CultureInfo.InvariantCulture, out ulong number) ? number : 0),
        ];
        SnapshotTransfer? transfer = numbers is [var sender, var term, var id, var index]
            ? new SnapshotTransfer(new MemberId(sender), new Term(term), id, new LogIndex(index))
            : null;
        return NameOf(transfer) == Path.GetFileName(path) ? transfer : null;
    }

    private void Begin(SnapshotTransfer? resumable)
    {
        Dispose();
        DiscardAll(disk, dataDirectory);
        if (!disk.DirectoryExists(_directory))
        {
            disk.CreateDirectory(_directory);
            disk.FlushDirectory(dataDirectory);
        }

        Open(resumable, DiskFileMode.CreateNew);
        disk.FlushDirectory(_directory);
    }

    private void Open(SnapshotTransfer? resumable, DiskFileMode mode)
    {
        _file = disk.Open(Path.Combine(_directory, NameOf(resumable)), mode);
        _receiver = new BackupReceiver(_file, flushEveryBytes);
    }

    private string? Attempt(Action operation)
    {
        Room = SnapshotRoom.Enough;
        try
        {
            operation();
            return null;
        }
        catch (Exception e) when (
            e is InvalidDataException or StoreDamagedException or DiskFullException or NotSupportedException)
        {
            if (e is DiskFullException)
            {
                Room = _expectedRoom == SnapshotRoom.Enough ? SnapshotRoom.Lacking : _expectedRoom;
            }

            Discard();
            return e.Message;
        }
    }
}
