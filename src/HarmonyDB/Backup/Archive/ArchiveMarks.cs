using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Names positions in the log that a restore can return to.</summary>
public static class ArchiveMarks
{
    private const int MaxNameLength = 200;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Sets a mark after all writes that have completed, and returns once it can be restored from the archive.
    /// Thread-safe.
    /// </summary>
    /// <param name="database">An embedded database, on a node with or without data.</param>
    /// <param name="name">1 to 200 characters. A name that was set twice can be restored only by its index.</param>
    /// <param name="cancellationToken">Ends the wait. The mark may still be set.</param>
    /// <returns>The mark's log index.</returns>
    /// <exception cref="ArgumentException">The name is invalid, or the database is a network client.</exception>
    /// <exception cref="ArchiveException">
    /// It is not restorable after a minute, but may still become so. Or the database is temporary, or has a
    /// connection string.
    /// </exception>
    /// <exception cref="HarmonyException">The node has stopped, or an upgrade is not finalized.</exception>
    public static async Task<ulong> MarkArchiveAsync(
        this IHarmonyDb database, string name, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(name.Length, MaxNameLength, nameof(name));
        return await database.Own("A mark").SetMarkAsync(name, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sets a mark through a node's writes, each of which returns the record after it.</summary>
    internal static async Task<ulong> SetAsync(
        Func<MarkCommand, CancellationToken, Task<ArchiveRecord>> write,
        string name,
        CancellationToken cancellationToken)
    {
        long began = TimeProvider.System.GetTimestamp();
        var mark = new MarkCommand { Name = name, NameId = ArchiveObjects.NewId(), Flush = true };

        // If the timeline ends or has lost objects, the mark is set again after the next base.
        while (true)
        {
            ArchiveRecord based = await RepeatAsync(new MarkCommand(), record => record.HasBase).ConfigureAwait(false);
            ulong index = (await RepeatAsync(mark, _ => true).ConfigureAwait(false)).FlushIndex;
            ArchiveRecord passed =
                await RepeatAsync(new MarkCommand(), record => record.AuditedIndex >= index).ConfigureAwait(false);
            if (passed.Progress.TimelineId == based.Progress.TimelineId && passed.LostIndex == based.LostIndex)
            {
                return index;
            }
        }

        async Task<ArchiveRecord> RepeatAsync(MarkCommand command, Func<ArchiveRecord, bool> isDone)
        {
            while (TimeProvider.System.GetElapsedTime(began) < Patience)
            {
                try
                {
                    ArchiveRecord record = await write(command, cancellationToken).ConfigureAwait(false);
                    if (isDone(record))
                    {
                        return record;
                    }
                }
                catch (HarmonyException e) when (e is not (NodeStoppedException or ClusterVersionException))
                {
                    // A repeated mark counts once.
                }

                await Task.Delay(PollInterval, cancellationToken).ConfigureAwait(false);
            }

            throw new ArchiveException(
                ArchiveFailure.Unavailable,
                $"The mark \"{name}\" is not restorable after a minute. Check that the members have an archive "
                + "(WithHarmonyArchive), and see their health.");
        }
    }
}
