using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Executes a <see cref="Replica"/>'s log effects: appends, one flush for all pending appends (group commit), and
/// reads. LogActor and the simulator both run this class, and decide when to flush.
/// </summary>
/// <remarks>
/// Use it only on the log's thread. After an exception nothing more may be reported, and the node stops. A full disk is
/// different: a write that does not fit even into the <see cref="SpaceReserve"/> waits, and so do all later ones, in
/// order. They are not reported, so they are not acknowledged (W5).
/// </remarks>
internal sealed class LogWriter
{
    private readonly SegmentedLog _log;
    private readonly SpaceReserve? _reserve;
    private readonly Queue<ReplicaEffect> _stalled = new();
    private ulong _lastAppend;
    private ulong _installedIndex;
    private LogIndex _releasedBefore;

    /// <summary>Creates a writer over an open log, which the caller still owns.</summary>
    /// <param name="log">The log.</param>
    /// <param name="reserve">Space to release when the disk is full. The caller still owns it.</param>
    public LogWriter(SegmentedLog log, SpaceReserve? reserve = null)
    {
        _log = log;
        _reserve = reserve;
    }

    /// <summary>Whether a write waits for space. If so, call <see cref="Retry"/> periodically.</summary>
    public bool IsStalled => _stalled.Count > 0;

    /// <summary>Whether the log still has entries from before the last <see cref="TryRelease"/>.</summary>
    public bool HasReleasedEntries => _log.FirstIndex < _releasedBefore.Value;

    /// <summary>Number of appends that are written and not reported.</summary>
    public int GatheredAppends { get; private set; }

    /// <summary>Whether the pending appends must be durable before they are reported.</summary>
    public bool MustFlush { get; private set; }

    /// <summary>
    /// Writes an append, or keeps it while the disk is full. It counts once <see cref="Flush"/> has reported it.
    /// </summary>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Append(AppendEffect append) => WriteOrWait(append);

    /// <summary>
    /// Durably resets the log to start after a staged snapshot. From then on the node starts from that snapshot (R45,
    /// R46). Counts as an append, which the next <see cref="Flush"/> reports. Waits while the disk is full.
    /// </summary>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Install(InstallSnapshotEffect install) => WriteOrWait(install);

    /// <summary>Writes the waiting appends, as far as space now allows.</summary>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Retry()
    {
        while (_stalled.TryPeek(out ReplicaEffect? next) && TryWrite(next))
        {
            _stalled.Dequeue();
        }
    }

    /// <summary>Flushes the pending appends, if any of them requires it.</summary>
    /// <returns>The number of the last append, for <see cref="Replica.Appended"/>.</returns>
    /// <exception cref="DeviceFailedException">The flush failed; none of them may be reported (N1, W8).</exception>
    public ulong Flush()
    {
        if (MustFlush)
        {
            _log.Flush();
        }

        GatheredAppends = 0;
        MustFlush = false;
        return _lastAppend;
    }

    /// <summary>
    /// Records that the last append is durable, so that its corruption can be detected (W4). Call it when the log is
    /// idle. On a full disk it is skipped.
    /// </summary>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Vouch()
    {
        if (IsStalled || GatheredAppends > 0)
        {
            return;
        }

        try
        {
            _log.Vouch();
        }
        catch (DiskFullException)
        {
            // The next append does it.
        }
    }

    /// <summary>Reads a range for <see cref="Replica.LogRangeRead"/>.</summary>
    /// <exception cref="LogDamagedException">An entry does not match its checksum any more.</exception>
    public List<Entry> Read(LogRead request)
    {
        var records = new List<LogEntry>();
        _log.Read(request.From.Value, request.ToExclusive.Value, request.MaximumBytes, records);
        return records.ConvertAll(
            r => new Entry(new LogIndex(r.Index), new Term(r.Term), (EntryKind)r.Kind, r.Payload));
    }

    /// <summary>Measures what the peer of a read lacks; null if no snapshot should replace those entries.</summary>
    /// <remarks>A snapshot leaves its receiver without the entries that a failing archive may need from it.</remarks>
    public CatchUpCost? MeasureCatchUp(ReadLogEffect read, NodeFiles files, LogHold? archive = null) =>
        read.Request.Peer.IsNone || archive is { IsFailing: true }
            ? null
            : new CatchUpCost(
                _log.BytesBetween(read.Request.From.Value, read.Applied.Next.Value), files.MeasureSpace().UsedBytes);

    /// <summary>
    /// Ends the current segment, and exempts the entries so far from <see cref="TruncateLogEffect.RetainBytes"/>. They
    /// stay only while the store, a follower or the archive needs them.
    /// </summary>
    /// <returns>False if there is no space for a new segment. The earlier segments are released all the same.</returns>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public bool TryRelease()
    {
        _releasedBefore = new LogIndex(_log.LastIndex + 1);
        if (!HasReleasedEntries || IsStalled || _reserve?.IsHeld == false)
        {
            return !HasReleasedEntries;
        }

        try
        {
            _log.RollSegment();
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }

    /// <summary>
    /// Deletes the oldest segment if it is no longer needed. Deletes only one, since appends wait meanwhile and many
    /// deletions would stall a leader for seconds. If the deletion needs space on a full disk, the reserve is released.
    /// If it still fails, it is retried after a later checkpoint.
    /// </summary>
    /// <returns>
    /// The new first index, for <see cref="Replica.LogTruncated"/>; call again to continue. Null if nothing was
    /// deleted.
    /// </returns>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public LogIndex? Truncate(TruncateLogEffect truncate, LogHold? archive = null)
    {
        archive = truncate.KeepsUnarchived ? archive : null;
        int? deleted = TryTruncate(truncate, archive);
        if (deleted is null && _reserve?.GiveUp() == true)
        {
            deleted = TryTruncate(truncate, archive);
        }

        return deleted > 0 ? new LogIndex(_log.FirstIndex) : null;
    }

    // Returns null if there is no space for the deletion. The remaining segments are still part of the log.
    private int? TryTruncate(TruncateLogEffect truncate, LogHold? archive)
    {
        bool Delete(ulong before, long retainBytes) =>
            _log.TruncatePrefix(before, retainBytes, maximumSegments: 1) > 0;

        bool DeleteUnheld(LogIndex before, long retainBytes) => archive is null
            ? Delete(before.Value, retainBytes)
            : Delete(Math.Min(before.Value, archive.From), retainBytes)
                || Delete(before.Value, Math.Max(retainBytes, archive.MaxBytes));

        try
        {
            long forFollowers = Math.Max(truncate.RetainBytes, truncate.FollowersRetainBytes);
            return DeleteUnheld(truncate.FollowersNeedFrom, truncate.RetainBytes)
                || DeleteUnheld(truncate.FirstIndexToKeep, forFollowers)
                || (HasReleasedEntries && DeleteUnheld(LogIndex.Min(truncate.FollowersNeedFrom, _releasedBefore), 0))
                ? 1
                : 0;
        }
        catch (DiskFullException)
        {
            return null;
        }
    }

    private void WriteOrWait(ReplicaEffect effect)
    {
        if (IsStalled || !TryWrite(effect))
        {
            _stalled.Enqueue(effect);
        }
    }

    private bool TryWrite(ReplicaEffect effect)
    {
        while (true)
        {
            try
            {
                if (effect is AppendEffect append)
                {
                    Write(append);
                }
                else
                {
                    Write((InstallSnapshotEffect)effect);
                }

                return true;
            }
            catch (DiskFullException)
            {
                if (_reserve is null || !_reserve.GiveUp())
                {
                    return false;
                }
            }
        }
    }

    private void Write(AppendEffect append)
    {
        // The core treats an installed snapshot as committed. The log recorded that when it was reset, and its commit
        // index must not regress.
        LogHardState? hardState = append.HardState is { } hard
            ? new LogHardState(hard.Term.Value, hard.Vote.Value, Math.Max(hard.Commit.Value, _installedIndex))
            : null;
        var entries = new LogEntry[append.Entries.Count];
        for (int i = 0; i < entries.Length; i++)
        {
            Entry entry = append.Entries[i];
            entries[i] = new LogEntry(entry.Index.Value, entry.Term.Value, (byte)entry.Kind, entry.Payload);
        }

        _log.Append(hardState, entries);
        _lastAppend = append.Number;
        MustFlush |= append.MustFlush;
        GatheredAppends++;
    }

    private void Write(InstallSnapshotEffect install)
    {
        LogHardState hardState = install.HardState is { } hard
            ? new LogHardState(hard.Term.Value, hard.Vote.Value, hard.Commit.Value)
            : _log.HardState;
        _log.Reset(
            install.Index.Value,
            install.Term.Value,
            hardState with { Commit = Math.Max(hardState.Commit, install.Index.Value) });
        _installedIndex = install.Index.Value;
        _lastAppend = install.Number;
        MustFlush = true;
        GatheredAppends++;
    }
}

/// <summary>The entries from an index on are kept, until the log has reached a size.</summary>
internal sealed record LogHold(ulong From, long MaxBytes)
{
    /// <summary>Whether the archive has a fault, so that the entries may wait for long.</summary>
    public bool IsFailing { get; init; }
}
