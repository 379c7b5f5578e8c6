namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Measures, zeroes and truncates the parts of the file that no state needs. <see cref="Compactor"/> decides when. Each
/// step takes the locks that it needs.
/// </summary>
internal sealed class UnusedSpace(
    Store store,
    StoreFile file,
    Freelist freelist,
    DurableStates durable,
    DurabilityLock durability,
    ReaderTable readers,
    StoreOptions options)
{
    /// <summary>The oldest state whose pages were kept when the open write transaction began.</summary>
    internal ulong OldestPin
    {
        get
        {
            lock (store.StateLock)
            {
                return freelist.Pins[0];
            }
        }
    }

    /// <summary>Whether a reader keeps pages that neither durable state needs.</summary>
    internal bool HasOldReader => OldestPin < (durable.Older ?? durable.Newest).TxId;

    /// <summary>
    /// The highest page in use, the page count of a file without gaps, and the number of free pages.
    /// </summary>
    internal (ulong Highest, ulong Target, long Free) MeasureTail()
    {
        lock (store.StateLock)
        {
            // The maps of both durable states, and one to come.
            ulong mapPages = 3 * (ulong)durable.MapPages.Count();
            return (
                freelist.HighestUsed,
                PageHeader.FirstPageId + (ulong)freelist.UsedCount + mapPages,
                freelist.FreeCount);
        }
    }

    /// <inheritdoc cref="Freelist.TryMoveMap"/>
    internal bool TryMoveMap(ulong target)
    {
        lock (store.StateLock)
        {
            return durable.TryMoveMap(target);
        }
    }

    /// <summary>
    /// Truncates the file after the last page that a durable state counts, plus the reserve for deletions on a full
    /// disk, once no reader can reach beyond that.
    /// </summary>
    /// <returns>Whether nothing is left to truncate.</returns>
    internal bool TryShrink()
    {
        using (durability.Enter())
        {
            ulong pageCount;
            lock (store.StateLock)
            {
                store.ThrowIfNotWritable();
                long kept = Math.Max(options.ReserveBytes / file.PageSizeBytes, freelist.KeptCount(addsEntries: true));
                pageCount = freelist.PageCount + (ulong)Math.Max(0, kept - freelist.FreeCount);
                pageCount = Math.Max(pageCount, Math.Max(durable.Newest.PageCount, durable.Older?.PageCount ?? 0));
                if (store.HasWriter)
                {
                    return false;
                }

                if (options.Disk.ProtectsOpenFiles)
                {
                    return file.LengthBytes <= (long)pageCount * file.PageSizeBytes || TryTruncateUnmapped(pageCount);
                }

                if (pageCount < file.PageCapacity)
                {
                    file.ShrinkMapping(pageCount, freelist.Unwritten.List());
                    store.PublishMapping();
                }

                Interlocked.MemoryBarrier();
                store.ReleaseMappings();
            }

            try
            {
                return file.TryTruncate(pageCount);
            }
            catch (Exception exception)
            {
                store.Latch(exception);
                throw;
            }
        }
    }

    /// <summary>
    /// Zeroes pages whose bytes in the file no state needs. The caller has a write transaction that has allocated
    /// nothing yet, and flushes.
    /// </summary>
    /// <returns>The page to continue at; null at the end of the file.</returns>
    internal ulong? ZeroUnusedPages(ulong first, int maximumPages)
    {
        const int MaxExaminedPages = 1 << 16;

        // A checkpoint writes pages, and allocates some for its space map.
        using (durability.Enter())
        {
            List<ulong> unused = [];
            ulong next = first;
            ulong end;
            lock (store.StateLock)
            {
                store.ThrowIfNotWritable();
                end = (ulong)(file.LengthBytes / file.PageSizeBytes);
                for (; next < Math.Min(end, first + MaxExaminedPages) && unused.Count < maximumPages; next++)
                {
                    // A page in memory may be freed without ever being written.
                    if (next >= freelist.PageCount || freelist.Free.Contains(next)
                        || freelist.Unwritten.Set.Contains(next))
                    {
                        unused.Add(next);
                    }
                }
            }

            unused.ForEach(page => file.WriteZeros((long)page * file.PageSizeBytes, file.PageSizeBytes));
            return next < end ? next : null;
        }
    }

    // Windows truncates no file that has any mapping. So new readers wait for StateLock, which the caller holds, while
    // those that are open end. A reader that has been open for long is not waited for.
    private bool TryTruncateUnmapped(ulong pageCount)
    {
        const int MaxPauses = 10;
        TimeSpan pause = TimeSpan.FromMilliseconds(2);
        if (readers.List().Exists(static reader => reader.Age > TimeSpan.FromMilliseconds(100)))
        {
            return false;
        }

        Mapping mapping = store.Current.Mapping;
        mapping.IsWithdrawn = true;
        Interlocked.MemoryBarrier();
        for (int pauses = 0; readers.List().Count > 0; pauses++)
        {
            if (pauses == MaxPauses)
            {
                mapping.IsWithdrawn = false;
                return false;
            }

            file.Pause(pause);
        }

        // A transaction that grew the file and was then aborted leaves the newest state on an older mapping.
        file.ReleaseRetired(retired => retired == mapping);
        mapping.Unmap();
        try
        {
            return file.TryTruncateUnmapped(pageCount, freelist.Unwritten.List());
        }
        catch (MappingFailedException exception)
        {
            // The state stays on the withdrawn mapping, so readers get this failure, too.
            var failure = new StoreFailedException(file.Path, exception);
            store.Latch(failure);
            throw failure;
        }
        catch (IOException exception)
        {
            store.Latch(exception);
            throw;
        }
        finally
        {
            store.PublishMapping();
        }
    }
}
