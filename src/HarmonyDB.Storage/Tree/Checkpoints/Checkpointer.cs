using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Makes deferred commits durable while the writer continues, and gives up the older durable state if space is short.
/// </summary>
internal sealed class Checkpointer(
    Store store, StoreFile file, Freelist freelist, DurableStates durable, DurabilityLock durability)
{
    /// <summary>The state being made durable, whose pages and mapping must stay. Under the state lock.</summary>
    internal Snapshot? InProgress { get; private set; }

    /// <summary>Makes the newest commit durable.</summary>
    /// <param name="rest">Pauses between writes; null for full speed.</param>
    internal void Checkpoint(Action<TimeSpan>? rest)
    {
        using (durability.Enter())
        {
            bool isDurable;
            lock (store.StateLock)
            {
                store.ThrowIfNotWritable();
                isDurable = store.Current.TxId == durable.Newest.TxId;
            }

            try
            {
                if (isDurable)
                {
                    durable.FlushNewest();
                    return;
                }

                MakeRoomForMap();
                DurableStep step;
                lock (store.StateLock)
                {
                    InProgress = store.Current;
                    step = durable.Prepare(store.Current);
                }

                durable.MakeDurable(step, isAllUnwritten: false, rest);
            }
            catch (Exception exception)
            {
                store.Latch(exception);
                throw;
            }
            finally
            {
                lock (store.StateLock)
                {
                    InProgress = null;
                }
            }
        }
    }

    /// <inheritdoc cref="Store.CheckpointSteadily"/>
    internal void CheckpointSteadily(Action<TimeSpan> rest, TimeSpan restMaximum) =>
        Checkpoint(duration =>
        {
            if (!durability.IsAwaited && duration <= restMaximum)
            {
                restMaximum -= duration;
                rest(duration);
            }
        });

    /// <summary>Writes the space map and both meta pages again, for the newest state. For the writer.</summary>
    internal void RewriteMetadata()
    {
        using (durability.Enter())
        {
            lock (store.StateLock)
            {
                durable.PrepareRewrite();
            }
        }

        for (int slot = 0; slot < 2; slot++)
        {
            using WriteTransaction write = store.BeginWrite();
            write.Commit(Durability.Flushed);
        }
    }

    /// <inheritdoc cref="Store.MakeRoom"/>
    internal void MakeRoom()
    {
        using (durability.Enter())
        {
            Checkpoint(rest: null);
            try
            {
                ReplaceOlder();
            }
            catch (Exception exception)
            {
                store.Latch(exception);
                throw;
            }
        }
    }

    /// <summary>
    /// Transactions leave pages free for the space map. An earlier checkpoint may have used them, while those of older
    /// maps are not free yet. The caller holds the durability lock.
    /// </summary>
    internal void MakeRoomForMap()
    {
        ulong pageCount;
        lock (store.StateLock)
        {
            pageCount = freelist.PageCount
                + (ulong)Math.Max(0, freelist.KeptCount(addsEntries: false) - freelist.FreeCount);
        }

        try
        {
            file.EnsureLength(pageCount);
        }
        catch (IOException exception) when (exception is DiskFullException or StoreSizeLimitException)
        {
            ReplaceOlder();
        }
    }

    private void ReplaceOlder()
    {
        durable.ReplaceOlder();
        lock (store.StateLock)
        {
            freelist.UsesWindow = false;
            store.ReclaimPages();
        }
    }
}
