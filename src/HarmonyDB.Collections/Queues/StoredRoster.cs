using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Reads and writes a queue's list of workers for a <see cref="Roster"/>.</summary>
internal sealed class StoredRoster
{
    // The last node of a cluster that stops has no quorum. A line that stays costs the others one question.
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(1);

    private readonly QueueStore _store;
    private readonly Roster _roster;
    private readonly Wakeup _wakeup;

    public StoredRoster(QueueStore store, Roster roster)
    {
        _store = store;
        _roster = roster;
        _wakeup = new Wakeup(store.Runner.Time, store.Scheduler);
        roster.Asked += () => _wakeup.Set(0);
    }

    /// <summary>
    /// The range of keys that the worker must watch: the queue's definition, its receipts, its items and the list of
    /// workers.
    /// </summary>
    public KeyRange Watched => new(_store.Keys.Definition, [.. _store.Keys.Workers, 0]);

    public void Observe(WatchResponse response)
    {
        CollectionKeys keys = _store.Keys;
        foreach (KeyValue put in response.Events.Select(change => change.KeyValue))
        {
            if (put.Key.Span.SequenceEqual(keys.Workers) || put.Key.Span.SequenceEqual(keys.Definition))
            {
                _wakeup.Set(0);
            }
        }

        _wakeup.Set(response.IsCreated ? 0 : long.MaxValue);
    }

    /// <summary>Waits until the list may need a change, and makes it.</summary>
    /// <param name="updated">Called when the roster has read the list.</param>
    /// <param name="token">Cancels the wait.</param>
    public async Task UpdateAsync(Action updated, CancellationToken token)
    {
        await _wakeup.WaitAsync(token).ConfigureAwait(false);
        long next = 0;
        try
        {
            next = await TryChangeAsync(Update, token).ConfigureAwait(false) ? _roster.NextUpdate : 0;
        }
        finally
        {
            _wakeup.Set(next);
        }

        string[] Update(string[] stored)
        {
            string[] list = _roster.Update(stored, _store.Now);
            updated();
            return list;
        }
    }

    /// <summary>Removes this worker from the list, if the database allows it soon. It never fails.</summary>
    /// <param name="updates">
    /// The loop that updates the list. It is awaited first, so that it cannot add the worker again.
    /// </param>
    public async Task LeaveAsync(Task updates)
    {
        await RemoveAsync().WaitAsync(LeaveTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task RemoveAsync()
        {
            await updates.ConfigureAwait(false);
            try
            {
                while (!await TryChangeAsync(_roster.Without, default).ConfigureAwait(false))
                {
                    // Another worker has changed the list.
                }
            }
            catch (Exception e) when (e is HarmonyException or ObjectDisposedException)
            {
                // The others find out when they ask.
            }
        }
    }

    // Returns false after a conflict. A queue that does not exist, or is being dropped, gets no list.
    private async Task<bool> TryChangeAsync(Func<string[], string[]> change, CancellationToken token)
    {
        CollectionKeys keys = _store.Keys;
        Transaction read = _store.Runner.BeginRead();
        await read.PrefetchAsync([keys.Definition, keys.Workers], token).ConfigureAwait(false);
        bool exists = await _store.Stored.OpenAsync(read, null, token).ConfigureAwait(false) is not null;
        KeyValue? descriptor = exists ? await read.GetAsync(keys.Definition, token).ConfigureAwait(false) : null;
        KeyValue? stored = await read.GetAsync(keys.Workers, token).ConfigureAwait(false);
        string[] before = descriptor is null || stored is null
            ? []
            : Encoding.UTF8.GetString(stored.Value.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        string[] after = change(before);
        if (descriptor is null || after.SequenceEqual(before))
        {
            return true;
        }

        // The delete removes nothing. It tells a full store, of any release, that this is the work of a queue.
        var request = new TxnRequest
        {
            Class = WorkClass.Queue,
            Compares =
            [
                TxnCompare.ModRevision(keys.Definition, TxnCompareResult.Equal, descriptor.ModRevision),
                TxnCompare.ModRevision(keys.Workers, TxnCompareResult.Equal, stored?.ModRevision ?? 0),
            ],
            Success =
            [
                new DeleteRangeRequest(keys.Due),
                new PutRequest(keys.Workers, Encoding.UTF8.GetBytes(string.Join('\n', after))),
            ],
        };
        TxnResult result = await _store.Runner.Database.TxnAsync(request, CancellationToken.None).ConfigureAwait(false);
        if (result.Succeeded)
        {
            _roster.Wrote(after);
        }

        return result.Succeeded;
    }
}
