using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The folder <c>incoming/</c>: a snapshot on its way in, first as the stream it comes as, then as a store that waits to take the place of the node's own.
/// SnapshotActor and the simulator run this same class.
/// </summary>
/// <remarks>
/// For one thread at a time. The order that survives a crash at any point: the store lies here, whole and durable → the log begins anew after it
/// (<see cref="LogWriter.Install"/>) → it is renamed over the node's store → the directory is flushed. Before the second step recovery throws
/// it away, after it recovery does the third again (<see cref="NodeFiles.Open"/>).
/// </remarks>
internal sealed class IncomingSnapshot : IDisposable
{
    private readonly Disk _disk;
    private readonly string _dataDirectory;
    private readonly string _directory;
    private readonly Guid _storeId;
    private IDiskFile? _stream;
    private SteadyWriter? _writer;
    private long _streamBytes;

    /// <summary>Creates it; the folder is made when the first part comes.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="dataDirectory">The node's data folder.</param>
    /// <param name="storeId">Identity that the node's store carries.</param>
    public IncomingSnapshot(Disk disk, string dataDirectory, Guid storeId)
    {
        _disk = disk;
        _dataDirectory = dataDirectory;
        _directory = DirectoryIn(dataDirectory);
        _storeId = storeId;
    }

    /// <summary>Whether the last <see cref="Check"/> failed because the disk is full.</summary>
    public bool CheckLackedSpace { get; private set; }

    private string StreamPath => Path.Combine(_directory, "stream");

    /// <summary>Writes a part of the stream; the one at offset 0 begins anew.</summary>
    /// <returns>What <see cref="Replica.SnapshotWritten"/> is to be told: how much there is now; 0 when what comes before the part was discarded.</returns>
    /// <exception cref="DiskFullException">No space is left; tell <see cref="Replica.SnapshotChecked"/>.</exception>
    /// <exception cref="DeviceFailedException">The device failed: the node stops.</exception>
    public long Write(WriteSnapshotEffect part)
    {
        if (part.Offset == 0)
        {
            CloseStream();
            DiscardAll(_disk, _dataDirectory);
            if (!_disk.DirectoryExists(_directory))
            {
                _disk.CreateDirectory(_directory);
                _disk.FlushDirectory(_dataDirectory);
            }

            _stream = _disk.Open(StreamPath, DiskFileMode.CreateNew);
            _writer = new SteadyWriter(_stream);
        }

        if (_writer is null)
        {
            // The parts before it found no space and were thrown away while this one was on its way here.
            return 0;
        }

        if (part.Offset != _streamBytes)
        {
            throw new InvalidOperationException($"A chunk at {part.Offset} does not follow the {_streamBytes} bytes "
                + "received.");
        }

        _writer.Write(part.Offset, part.Data.Span);
        _streamBytes += part.Data.Length;
        return _streamBytes;
    }

    /// <summary>Checks the stream as a whole and makes a store of it, durable, still aside.</summary>
    /// <param name="check">What it must hold.</param>
    /// <param name="stopping">Gives it up, for it can take minutes: the snapshot cannot be used then.</param>
    /// <returns>What <see cref="Replica.SnapshotChecked"/> is to be told: null, or why the snapshot cannot be used.</returns>
    /// <exception cref="DeviceFailedException">The device failed: the node stops.</exception>
    public string? Check(CheckSnapshotEffect check, CancellationToken stopping = default)
    {
        CheckLackedSpace = false;
        if (_stream is null)
        {
            return "none of it was received";
        }

        string path = StorePath(_directory, check.Index.Value, check.Term.Value);
        try
        {
            _disk.Delete(path);
            ulong mark = StoreSnapshot.Restore(
                new DiskFileStream(_stream, _streamBytes), path, _disk, _storeId, pages: null, stopping);
            CloseStream();
            if (mark == check.Index.Value)
            {
                return null;
            }

            _disk.Delete(path);
            return $"it has applied entry {mark} instead of {check.Index}";
        }
        catch (Exception e) when (e is InvalidDataException or DiskFullException or NotSupportedException)
        {
            CheckLackedSpace = e is DiskFullException;
            Discard();
            return e.Message;
        }
        catch (OperationCanceledException)
        {
            Discard();
            return "the node stops";
        }
    }

    /// <summary>Throws away what lies aside. Some file systems need space to delete: what is left then goes with the next snapshot or start.</summary>
    /// <exception cref="DeviceFailedException">The device failed: the node stops.</exception>
    public void Discard()
    {
        try
        {
            CloseStream();
            DiscardAll(_disk, _dataDirectory);
        }
        catch (DiskFullException)
        {
            // As said above.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _stream?.Dispose();

    /// <summary>Puts the store that lies aside in the place of the node's own, durably.</summary>
    internal static void ReplaceStore(Disk disk, string dataDirectory, ulong index, ulong term)
    {
        string directory = DirectoryIn(dataDirectory);
        ReplacedStores.MoveAside(disk, dataDirectory);
        disk.Rename(StorePath(directory, index, term), NodeFiles.StorePath(dataDirectory));
        disk.FlushDirectory(dataDirectory);
        disk.FlushDirectory(directory);
    }

    /// <summary>Whether the store that the log begins after lies aside.</summary>
    internal static bool IsComplete(Disk disk, string dataDirectory, SegmentedLog log) => log.FirstIndex > 1
        && disk.FileExists(StorePath(DirectoryIn(dataDirectory), log.FirstIndex - 1, log.TermAt(log.FirstIndex - 1)));

    /// <summary>Throws away what no log record asks for: snapshots that were not installed when the node stopped (R47).</summary>
    internal static void DiscardAll(Disk disk, string dataDirectory)
    {
        string directory = DirectoryIn(dataDirectory);
        if (!disk.DirectoryExists(directory))
        {
            return;
        }

        foreach (string name in disk.ListFiles(directory))
        {
            disk.Delete(Path.Combine(directory, name));
        }
    }

    private static string DirectoryIn(string dataDirectory) => Path.Combine(dataDirectory, "incoming");

    private static string StorePath(string directory, ulong index, ulong term) => Path.Combine(directory, $"{index}-{term}.hdb");

    private void CloseStream()
    {
        if (_stream is not null)
        {
            _stream.Dispose();
            _stream = null;
            _writer = null;
            _streamBytes = 0;
            _disk.Delete(StreamPath);
        }
    }
}
