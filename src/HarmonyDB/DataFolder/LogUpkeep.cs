using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Keeps what a member needs to vote intact: the log, the identity and the <see cref="ConfigurationCopy"/>. LogActor
/// and the simulator both run this class.
/// </summary>
internal sealed class LogUpkeep(NodeFiles files, Disk disk, string directory)
{
    private volatile (Segment Segment, long End)[] _flushed = files.Log.ListFlushed();
    private volatile bool _isVerificationDue;
    private ulong? _copiedAt;
    private ulong? _damagedThrough;
    private long _droppableBytes;

    /// <summary>How much a scrub of the log reads. For any thread.</summary>
    public long FlushedBytes => _flushed.Sum(segment => segment.End);

    /// <summary>The last result of <see cref="MeasureDroppable"/>. For any thread.</summary>
    public long DroppableBytes => Volatile.Read(ref _droppableBytes);

    /// <summary>Begins a scrub of the log, and has the next tick verify the small files. For any thread.</summary>
    public LogScrubber BeginScrub(Func<bool> isDeviceReading)
    {
        _isVerificationDue = true;
        return new LogScrubber(_flushed, isDeviceReading);
    }

    /// <summary>Does what is due. For the log's thread, while no append waits.</summary>
    /// <param name="tell">Receives messages for the operator.</param>
    /// <returns>The argument for <see cref="Replication.Replica.LogDamaged"/>, if the log is damaged.</returns>
    public LogIndex? Tick(Action<string> tell)
    {
        _flushed = files.Log.ListFlushed();
        MeasureDroppable();
        try
        {
            if (_isVerificationDue)
            {
                VerifyIdentity(tell);
                _isVerificationDue = false;
                _copiedAt = null;
            }

            CopyConfiguration();
            return IsolateDamage(tell);
        }
        catch (Exception e) when (IsShortage(e))
        {
            // The next tick tries again.
            return null;
        }
    }

    /// <summary>Renews the copy of the configuration if the log no longer continues it. For the log's thread.</summary>
    public void CopyConfiguration()
    {
        ulong compacted = files.Log.FirstIndex - 1;
        _copiedAt ??= ConfigurationCopy.Read(disk, directory, files.Identity)?.Applied ?? 0;
        try
        {
            if (_copiedAt < compacted && files.Keyspace.AppliedIndex >= compacted
                && files.ReadApplied() is { Index: > 0 } copy)
            {
                copy.Write(disk, directory, files.Identity);
                _copiedAt = copy.Applied;
            }
        }
        catch (StoreDamagedException damage)
        {
            files.Findings.Confirm(damage);
        }
        catch (Exception e) when (IsShortage(e))
        {
            // The next tick tries again.
        }
    }

    /// <summary>The space that <see cref="DropCommitted"/> gains; 0 for a sound store. For the log's thread.</summary>
    public long MeasureDroppable()
    {
        long committed = files.Findings.Damage is null ? 0 : files.Log.ListFlushed().SkipLast(1)
            .TakeWhile(part => part.Segment.IsBefore(files.Log.HardState.Commit + 1))
            .Sum(part => part.Segment.Header.LengthBytes);

        // The reserve and a new segment take their part first.
        long allocated = (SpaceReserve.Shares + 1) * files.SegmentSizes.MinBytes;
        Volatile.Write(ref _droppableBytes, Math.Max(0, committed - allocated));
        return DroppableBytes;
    }

    /// <summary>
    /// Deletes committed entries that the damaged store may lack, as the leader has permitted. The vote and the
    /// configuration stay. The directory must be reopened next.
    /// </summary>
    public void DropCommitted(ulong permitted)
    {
        SegmentedLog log = files.Log;
        ulong through = Math.Min(permitted, log.HardState.Commit);
        if (through < log.FirstIndex)
        {
            return;
        }

        ConfigurationCopy? copy = FindConfiguration(through);
        try
        {
            files.Reserve.GiveUp();
            copy?.Write(disk, directory, files.Identity);
        }
        catch (DiskFullException)
        {
            // After a crash in between, the member votes but cannot campaign until it has its new store.
            log.TruncatePrefix(through + 1, maximumSegments: 1);
            copy?.Write(disk, directory, files.Identity);
        }

        log.TruncatePrefix(through + 1);
    }

    private static bool IsShortage(Exception e) =>
        e is DiskFullException or TooManyReadersException or TooManyOpenFilesException;

    // The configuration in force at a committed entry or later; null if it is lost.
    private ConfigurationCopy? FindConfiguration(ulong at)
    {
        SegmentedLog log = files.Log;
        ConfigurationCopy? known;
        try
        {
            known = files.ReadApplied();
        }
        catch (Exception e) when (e is StoreDamagedException or TooManyReadersException)
        {
            known = ConfigurationCopy.Read(disk, directory, files.Identity);
        }

        known = known is { Index: > 0 } && known.Applied + 1 >= log.FirstIndex ? known : null;
        ulong index = ConfigurationReader.Read(log, known?.Applied + 1 ?? log.FirstIndex)
            .LastOrDefault(found => found.Index.Value <= at).Index.Value;
        List<LogEntry> entry = [];
        return log.Read(index, index + 1, 0, entry) > 0 ? new ConfigurationCopy(at, index, entry[0].Payload.ToArray())
            : known?.Applied < at ? known with { Applied = at }
            : known;
    }

    private void VerifyIdentity(Action<string> tell)
    {
        // A directory that was deleted under the node is not created again.
        if (!IsIntact() && !IsIntact() && disk.DirectoryExists(NodeFiles.LogPath(directory)))
        {
            IdentityFile.Write(disk, directory, files.Identity);
            tell("The file 'identity' was corrupt, and is written again. Check the disk.");
        }

        bool IsIntact() => IdentityFile.Matches(disk, directory, files.Identity);
    }

    private LogIndex? IsolateDamage(Action<string> tell)
    {
        ulong? through = files.Log.IsolateDamage();
        if (through is not null && through != _damagedThrough)
        {
            tell($"The log is corrupt before entry {through + 1}. That part is deleted once the store has it durably, "
                + "and no follower needs it. Check the disk.");
        }

        _damagedThrough = through;
        return through is { } index ? new LogIndex(index) : null;
    }
}
