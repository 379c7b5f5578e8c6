using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>
/// Decides whether a leader has the disk space for a batch. An entry that cannot be applied would block reads, and also
/// the compaction that frees space. Deletes need space too, since they first add to the history.
/// </summary>
internal sealed class SpaceAdmission(LocalNode node, NodeFiles files) : ISpaceAdmission
{
    // In the log, as the latest version and in the history.
    private const int Copies = 3;

    // Kept for the compaction, beside one log segment.
    private const long CompactionBytes = 1 << 20;

    // Even where that much is not left, a delete may take this fraction of the rest.
    private const int SmallDeleteDivisor = 64;

    private QuotaAllowance? _allowance;

    private long QuotaBytes => node.Settings.Store.QuotaBytes;

    /// <inheritdoc/>
    public ValueTask<SpaceVerdict> JudgeAsync(ReadOnlyMemory<byte> batch, long pendingBytes)
    {
        ReplicaView view = node.View;
        bool isOverQuota = QuotaBytes > 0 && files.Keyspace.Alarms.ForbidsNewData;
        _allowance = isOverQuota ? _allowance : null;
        return !view.IsLeader || (!isOverQuota && !IsDiskFull(view) && IsCovered(CostOf(batch), pendingBytes, 0))
            ? new(new SpaceVerdict(SpaceDecision.Admit, CostOf(batch)))
            : new(MeasureAsync(view, batch, pendingBytes, isOverQuota));
    }

    private static long CostOf(ReadOnlyMemory<byte> batch) => (long)Copies * batch.Length;

    private static bool RejectsNewData(ReplicaView view) => view.IsDiskFull || view.QuorumRoomBytes is not null;

    private bool IsDiskFull(ReplicaView view) => RejectsNewData(view) || !files.Reserve.IsHeld;

    // Another program may fill the volume at any time. One share is the store's, and holds any single batch.
    private bool IsCovered(long cost, long pendingBytes, long freeBytes) =>
        pendingBytes == 0 || pendingBytes + cost <= files.Reserve.ShareBytes + freeBytes;

    // The caller's thread must make no disk call.
    private Task<SpaceVerdict> MeasureAsync(
        ReplicaView view, ReadOnlyMemory<byte> batch, long pendingBytes, bool isOverQuota) =>
        Task.Run(() => Measure(view, batch, pendingBytes, isOverQuota));

    private SpaceVerdict Measure(ReplicaView view, ReadOnlyMemory<byte> batch, long pendingBytes, bool isOverQuota)
    {
        try
        {
            StoreSpace space = files.MeasureSpace();
            bool isFull = IsDiskFull(view);
            IReadOnlyList<Command> commands =
                isFull || isOverQuota ? CommandBatch.Parser.ParseFrom(batch.Span).Commands : [];
            long cost = CostOf(batch);
            SpaceVerdict verdict = isFull ? OnFullDisk(view, space, commands, cost, pendingBytes)
                : IsCovered(cost, pendingBytes, space.DiskFreeBytes) ? new(SpaceDecision.Admit, cost)
                : new(SpaceDecision.Wait);
            return isOverQuota && verdict.Decision == SpaceDecision.Admit && MayExempt(commands, space, cost)
                ? node.Read(read => Exempt(read, view, commands, verdict, pendingBytes))
                : verdict;
        }
        catch (Exception e) when (e is HarmonyException or ObjectDisposedException)
        {
            // The store cannot be read now, so the size is unknown.
            return new(SpaceDecision.Wait);
        }
    }

    private SpaceVerdict OnFullDisk(
        ReplicaView view, StoreSpace space, IReadOnlyList<Command> commands, long cost, long pendingBytes)
    {
        if (!commands.All(CommandSpace.FitsOnFullDisk))
        {
            // The replica rejects it or leaves it to the next leader, once it knows of the full disk.
            // It may have space again by then, which covers only one batch.
            return new(RejectsNewData(view) && pendingBytes == 0 ? SpaceDecision.Admit : SpaceDecision.Wait, cost);
        }

        bool puts = commands.Any(CommandSpace.AddsData);
        if (!puts && !commands.Any(command => command.LeaseRevoke is not null || CommandSpace.Deletes(command).Any()))
        {
            return new(SpaceDecision.Admit, cost);
        }

        long room = RoomFor(puts, view, space);
        long total = cost + node.Read(read => HistoryOf(read, commands, room));
        return total > room ? new(SpaceDecision.Reject)
            : total + pendingBytes > room ? new(SpaceDecision.Wait)
            : new(SpaceDecision.Admit, total);
    }

    // What the leader and a majority can spare. Claims leave half of it to their acknowledgements.
    private long RoomFor(bool puts, ReplicaView view, StoreSpace space)
    {
        long outsideStore = space.DiskFreeBytes + files.Reserve.HeldBytes;
        if (puts && outsideStore < files.Reserve.ShareBytes)
        {
            // The log has no room for another segment until it is truncated.
            return 0;
        }

        long room = Math.Min(space.FileBytes - space.UsedBytes + outsideStore, view.QuorumRoomBytes ?? long.MaxValue);

        // Another member's segments may have grown further than this one's.
        long segment = view.QuorumRoomBytes is null ? files.Reserve.ShareBytes : files.SegmentSizes.MaxBytes;
        long spare = room - segment - CompactionBytes;
        return puts ? spare / 2 : Math.Max(room / SmallDeleteDivisor, spare);
    }

    private static long HistoryOf(ReadTransaction read, IReadOnlyList<Command> commands, long limit)
    {
        long bytes = 0;
        foreach (Command command in commands)
        {
            bytes += command.LeaseRevoke is { } revoke ? HistorySize.OfRevoke(read, revoke.Id, limit - bytes) : 0;
            foreach (DeleteRangeCommand delete in CommandSpace.Deletes(command))
            {
                var range = RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span);
                bytes += HistorySize.OfDelete(read, range, limit - bytes);
            }
        }

        return bytes;
    }

    private bool MayExempt(IReadOnlyList<Command> commands, StoreSpace space, long cost)
    {
        if (!commands.Any(CommandSpace.IsPrivileged) || commands.Any(command => command.Alarm is not null))
        {
            return false;
        }

        _allowance ??= new QuotaAllowance(QuotaBytes, space.UsedBytes);
        long extra = commands.Select(CommandSpace.ClassOf).Contains(WorkClass.Queue) ? 0 : QuotaAllowance.JobBytes;
        bool fits = space.UsedBytes + cost <= _allowance.LimitBytes + extra;
        if (!fits && !_allowance.WasUsedUp)
        {
            _allowance.WasUsedUp = true;
            node.Log.AllowanceUsedUp(_allowance.LimitBytes);
        }

        return fits;
    }

    // The store must have the whole log: an entry in between could change an alarm, which the exemption would undo.
    // The view covers the entries of earlier terms, and all batches of this term have passed the gate.
    private static SpaceVerdict Exempt(
        ReadTransaction read,
        ReplicaView view,
        IReadOnlyList<Command> commands,
        SpaceVerdict verdict,
        long pendingBytes) =>
        pendingBytes > 0 || read.Mark < view.LastIndex.Value
            ? new(SpaceDecision.Wait)
            : verdict with { Exemption = new AlarmExemption(commands, AlarmSet.Read(read)), Term = view.Term };
}
