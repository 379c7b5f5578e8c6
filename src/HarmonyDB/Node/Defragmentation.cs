using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Node;

/// <summary>Shrinks a node's store in steps, and finds out why space or deleted data remains.</summary>
internal sealed class Defragmentation(LocalNode node)
{
    // Applying waits for each step's flush. This many pages are 4 MiB.
    private const int PagesPerStep = 1024;

    // The most steps that move nothing, not counting those within a pass over the store. The store needs some to
    // settle, perhaps again after its space map moved, and readers may pin the end of the file.
    private const int IdleStepsMax = 16;

    // Repacking reuses the pages that it frees. It needs more than this only while a reader pins them.
    private const long MaxRepackGrowthBytes = 64 << 20;

    private const string Incomplete = "The defragmentation is incomplete, and deleted data may remain: ";
    private const string BlockedMessage =
        $"{Incomplete}a reader such as a backup was open, or the disk is full. Run it again later.";

    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ReaderPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(1);

    /// <inheritdoc cref="IHarmonyDb.DefragmentAsync"/>
    public Task<DefragmentResult> RunAsync(Func<long, ResponseHeader> header, CancellationToken cancellationToken) =>
        WithPartsAsync((parts, token) => DefragmentAsync(parts, header, token), cancellationToken);

    /// <summary>Shrinks the store and keeps the log. A failure is logged.</summary>
    public async Task ShrinkAsync()
    {
        try
        {
            await WithPartsAsync((parts, token) => StepAsync(parts, releasesLog: false, token), CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (HarmonyException e)
        {
            node.Log.DiskSpace(LogLevel.Warning, $"The store's file could not be shrunk. {e.Message}");
        }
    }

    private async Task<T> WithPartsAsync<T>(
        Func<PartRefs, CancellationToken, Task<T>> run, CancellationToken cancellationToken)
    {
        NodeIncarnation incarnation = node.Incarnation;
        PartRefs parts = (await incarnation.ActorsAsync(StepTimeout, cancellationToken).ConfigureAwait(false)).Parts;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, incarnation.Ended);
        try
        {
            return await run(parts, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw incarnation.EndedError();
        }
        catch (StoreDamagedException e)
        {
            throw node.ReportDamage(incarnation, e, isMaintenance: true);
        }
        catch (AskTimeoutException e)
        {
            throw new NodeTimeoutException($"The node's disk did not respond in time: {e.Message}", e);
        }
    }

    // The log comes first, so that the steps bring both checkpoints beyond the entries that it releases.
    private async Task<DefragmentResult> DefragmentAsync(
        PartRefs parts, Func<long, ResponseHeader> header, CancellationToken token)
    {
        string? warning = await CatchUpAsync(token).ConfigureAwait(false);
        bool isLogReleased = await parts.Log.Ask<bool>(new ReleaseLog(), StepTimeout, token).ConfigureAwait(false);
        bool isRepacked = await RepackAsync(parts, token).ConfigureAwait(false);
        CompactionProgress total = await StepAsync(parts, releasesLog: true, token).ConfigureAwait(false);
        warning = total.IsFinished && isLogReleased && isRepacked ? warning : BlockedMessage;
        if (warning is not null)
        {
            node.Log.DiskSpace(LogLevel.Warning, warning);
        }

        return new(header(node.Files.Keyspace.Revision), total.MovedPages, total.FileBytes) { Warning = warning };
    }

    private static async Task<bool> RepackAsync(PartRefs parts, CancellationToken token)
    {
        RepackPosition? next = default(RepackPosition);
        for (long grown = 0; next is { IsEnd: false } from && grown < MaxRepackGrowthBytes;)
        {
            StoreRepacked step =
                await parts.Storage.Ask<StoreRepacked>(new RepackStore(from), StepTimeout, token).ConfigureAwait(false);
            next = step.Next;
            grown += step.GrownBytes;
        }

        return next is { IsEnd: true };
    }

    private static async Task<CompactionProgress> StepAsync(PartRefs parts, bool releasesLog, CancellationToken token)
    {
        long moved = 0;
        int idle = 0;
        for (bool isFirst = true; ; isFirst = false)
        {
            StoreDefragmented step = await parts.Storage
                .Ask<StoreDefragmented>(new DefragmentStore(PagesPerStep, isFirst), StepTimeout, token)
                .ConfigureAwait(false);
            parts.Raft.Tell(new StoreCheckpointed(step.OlderDurable, IsLogReleased: releasesLog));
            CompactionProgress progress = step.Progress
                ?? throw new DiskSpaceException("The disk is full, and defragmenting needs some free space.");
            moved += progress.MovedPages;
            idle = progress.MovedPages > 0 ? 0 : progress.IsInPass ? idle : idle + 1;
            if (progress.IsFinished || idle >= IdleStepsMax)
            {
                return progress with { MovedPages = moved };
            }

            if (!progress.IsInPass && idle > IdleStepsMax / 2)
            {
                await Task.Delay(ReaderPause, token).ConfigureAwait(false);
            }
        }
    }

    // A compaction completes once the leader has applied it. This member may be behind.
    private async Task<string?> CatchUpAsync(CancellationToken token)
    {
        try
        {
            await node.Barrier.ConfirmAsync(CatchUpTimeout, token).ConfigureAwait(false);
            return node.Read(RetainedHistory);
        }
        catch (HarmonyException e) when (e.IsTransient)
        {
            return $"{Incomplete}this member may be behind the leader. Run it again once it has caught up.";
        }
    }

    // Why the last compaction has freed less than its caller may expect.
    private static string? RetainedHistory(ReadTransaction read)
    {
        KeyspaceState state = KeyspaceReader.State(read);
        if (state.IsSweeping)
        {
            return $"{Incomplete}a compaction was still freeing space. Run it again later.";
        }

        using EventCursor events = KeyspaceReader.ReadEvents(read, state.OldestRevision);
        while (events.Next() && events.At.Revision == state.CompactedRevision)
        {
            if (events.Current.IsDelete)
            {
                return $"{Incomplete}the compacted revision {state.CompactedRevision} is a delete, and keeps its "
                    + "values for watchers. Write any key, compact to that revision, and run it again.";
            }
        }

        return null;
    }
}
