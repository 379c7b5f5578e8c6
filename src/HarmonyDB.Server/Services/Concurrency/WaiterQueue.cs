using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// The queue for a named lock or election. Each waiting lease has a key under the name, and the oldest key is first.
/// etcd's clients use the same keys when they lock and elect by themselves, so all wait for each other.
/// </summary>
internal sealed class WaiterQueue
{
    // The same as a session of etcd's clients.
    private static readonly TimeSpan OwnLeaseTimeToLive = TimeSpan.FromSeconds(60);

    // A caller that has cancelled must not wait long for an absent leader.
    private static readonly TimeSpan LeaveTimeout = TimeSpan.FromSeconds(1);

    private readonly Db.IHarmonyDb _database;

    // Entries that are being written, or removed because their caller cancelled, by their keys in Latin-1. Each has one
    // write, however often it is requested.
    private readonly ConcurrentDictionary<string, Task> _unsettled = new();

    public WaiterQueue(Db.IHarmonyDb database)
    {
        _database = database;
    }

    /// <summary>Adds an entry at the end, or finds the lease's existing one.</summary>
    /// <param name="name">The name of the lock or election.</param>
    /// <param name="lease">The entry's lease; 0 for a new lease, which is never renewed.</param>
    /// <param name="value">The value of the key, if it does not exist yet.</param>
    /// <param name="cancellationToken">Cancels the call and removes the entry.</param>
    /// <exception cref="Db.LeaseException">There is no such lease.</exception>
    public async Task<Place> JoinAsync(
        ReadOnlyMemory<byte> name, long lease, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        var owner = lease != 0
            ? lease
            : (await _database.GrantLeaseAsync(new Db.GrantLeaseRequest(OwnLeaseTimeToLive), cancellationToken)).Id;
        return await JoinOrWithdrawAsync(name, owner, value, 0, cancellationToken);
    }

    /// <summary>Waits until an entry is first, and removes it on failure.</summary>
    /// <returns>The entry that is first: a later one if the original was lost meanwhile.</returns>
    /// <exception cref="Db.LeaseException">The lease ended meanwhile.</exception>
    public async Task<Place> WaitAsync(Place place, CancellationToken cancellationToken)
    {
        try
        {
            while (!place.IsFirst)
            {
                while (await WaitForPredecessorAsync(place, waiting: null, cancellationToken))
                {
                    // There may be an older one still.
                }

                // The entries before it may have expired, and so may this one. Or an earlier call for the same lease
                // removed it.
                place = await JoinOrWithdrawAsync(
                    place.Name, place.Own.Lease, place.Own.Value, place.Own.ModRevision, cancellationToken);
            }

            return place;
        }
        catch
        {
            // The caller will not come back for it.
            await LeaveQuietlyAsync(place);
            throw;
        }
    }

    /// <summary>Waits until the key just before a place is deleted. Returns false at once if there is none.</summary>
    /// <param name="place">The caller's place.</param>
    /// <param name="waiting">Called before it waits.</param>
    /// <param name="cancellationToken">Ends the wait, and keeps the place.</param>
    public async Task<bool> WaitForPredecessorAsync(Place place, Action? waiting, CancellationToken cancellationToken)
    {
        var before = await LastBeforeAsync(place, cancellationToken);
        if (before.KeyValues is not [var last, ..])
        {
            return false;
        }

        waiting?.Invoke();
        var watch = new Db.WatchRequest(last.Key) { WithoutPuts = true, StartRevision = before.Header.Revision + 1 };
        await ChangedAsync(watch, cancellationToken);
        return true;
    }

    /// <summary>Removes an entry, unless it now belongs to another call.</summary>
    public async Task<Db.ResponseHeader> LeaveAsync(
        ReadOnlyMemory<byte> key, long createRevision, CancellationToken cancellationToken) =>
        (await _database.TxnAsync(
            new Db.TxnRequest
            {
                Compares = [Db.TxnCompare.CreateRevision(key, Db.TxnCompareResult.Equal, createRevision)],
                Success = [new Db.DeleteRangeRequest(key)],
            },
            cancellationToken)).Header;

    /// <summary>Removes an entry that is unchanged. If that fails, it ends with its lease.</summary>
    public async Task LeaveQuietlyAsync(Place place)
    {
        using var patience = new CancellationTokenSource(LeaveTimeout);
        try
        {
            await _database.TxnAsync(
                new Db.TxnRequest
                {
                    Compares =
                        [Db.TxnCompare.ModRevision(place.Own.Key, Db.TxnCompareResult.Equal, place.Own.ModRevision)],
                    Success = [new Db.DeleteRangeRequest(place.Own.Key)],
                },
                patience.Token);
        }
        catch (Exception exception) when (exception is Db.HarmonyException or OperationCanceledException)
        {
            // It ends with its lease, then.
        }
    }

    /// <summary>
    /// Writes an entry idempotently, and retries once if the outcome is unknown. Otherwise an entry that no caller
    /// holds could block the queue.
    /// </summary>
    public async Task<Db.TxnResult> WriteAsync(Db.TxnRequest request)
    {
        try
        {
            return await _database.TxnAsync(request);
        }
        catch (Db.OutcomeUnknownException)
        {
            return await _database.TxnAsync(request);
        }
    }

    /// <summary>The first key, if there is one.</summary>
    public Task<Db.RangeResult> FirstAsync(ReadOnlyMemory<byte> name, CancellationToken cancellationToken) =>
        _database.RangeAsync(FirstOf(name), cancellationToken);

    /// <summary>Waits for the first event of a watch, or until there may have been one.</summary>
    public async Task ChangedAsync(Db.WatchRequest request, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var response in _database.WatchAsync(request, cancellationToken))
            {
                if (response.Events.Count > 0)
                {
                    return;
                }
            }
        }
        catch (Db.CompactedRevisionException)
        {
            // The history was compacted, so read the keys again.
        }
    }

    /// <summary>All keys of a name.</summary>
    public static Db.RangeRequest RangeOf(ReadOnlyMemory<byte> name)
    {
        var prefix = PrefixOf(name);
        return new Db.RangeRequest(prefix, Db.RangeEnd.OfPrefix(prefix.Span));
    }

    /// <summary>
    /// The first key, without its value: a result with more than one large value would be omitted from the leader's
    /// response.
    /// </summary>
    public static Db.RangeRequest FirstKeyOf(ReadOnlyMemory<byte> name) => FirstOf(name) with { KeysOnly = true };

    private static Db.RangeRequest FirstOf(ReadOnlyMemory<byte> name) =>
        RangeOf(name) with { SortTarget = Db.RangeSortTarget.Create, SortOrder = Db.RangeSortOrder.Ascend, Limit = 1 };

    private static ReadOnlyMemory<byte> PrefixOf(ReadOnlyMemory<byte> name) => (byte[])[.. name.Span, (byte)'/'];

    /// <param name="name">The name of the lock or election.</param>
    /// <param name="lease">The entry's lease.</param>
    /// <param name="value">The value of the key, if it does not exist yet.</param>
    /// <param name="known">The entry's last revision that the caller knows; 0 for none.</param>
    /// <param name="cancellationToken">Cancels the call and removes the entry.</param>
    private async Task<Place> JoinOrWithdrawAsync(
        ReadOnlyMemory<byte> name,
        long lease,
        ReadOnlyMemory<byte> value,
        long known,
        CancellationToken cancellationToken)
    {
        byte[] key =
            [.. PrefixOf(name).Span, .. Encoding.ASCII.GetBytes(lease.ToString("x", CultureInfo.InvariantCulture))];
        var place = Encoding.Latin1.GetString(key);
        var settled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // An entry that an earlier call is about to remove would look like one that it holds.
        while (_unsettled.GetOrAdd(place, settled.Task) is var earlier && earlier != settled.Task)
        {
            await earlier.WaitAsync(cancellationToken);
        }

        var writing = WritePlaceAsync(name, key, lease, value, isKnown: known != 0);
        var joining = writing.WaitAsync(cancellationToken);
        _ = SettleAsync();
        return await joining;

        async Task SettleAsync()
        {
            await ((Task)joining).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                if (joining.IsCanceled)
                {
                    // The entry is written anyway, and would block others until its lease expires. The caller does not
                    // wait for its removal.
                    await WithdrawAsync(writing, known);
                }
            }
            finally
            {
                _unsettled.TryRemove(place, out _);
                settled.SetResult();
            }
        }
    }

    private async Task<Place> WritePlaceAsync(
        ReadOnlyMemory<byte> name, byte[] key, long lease, ReadOnlyMemory<byte> value, bool isKnown)
    {
        var joined = await WriteAsync(new Db.TxnRequest
        {
            Compares = [Db.TxnCompare.CreateRevision(key, Db.TxnCompareResult.Equal, 0)],

            // Omit the value, which is known here: a session does not cache a large result for a retry.
            Success =
            [
                new Db.PutRequest(key, value) { Lease = lease },
                new Db.RangeRequest(key) { KeysOnly = true },
                FirstKeyOf(name),
            ],

            // Touch the key, so that an earlier call for the same lease that is cancelling right now no longer deletes
            // it.
            Failure =
            [
                new Db.RangeRequest(key) { KeysOnly = true },
                new Db.PutRequest(key, default) { IgnoreValue = true, IgnoreLease = true },
                new Db.RangeRequest(key) { KeysOnly = isKnown },
                FirstKeyOf(name),
            ],
        });
        var found = ((Db.RangeResult)joined.Results[^2]).KeyValues[0];
        var own = joined.Succeeded || isKnown ? found with { Value = value } : found;
        var first = ((Db.RangeResult)joined.Results[^1]).KeyValues[0];
        var before = joined.Succeeded ? 0 : ((Db.RangeResult)joined.Results[0]).KeyValues[0].ModRevision;
        return new Place(name, own, first.Key.Span.SequenceEqual(key), joined.Header, before);
    }

    private async Task WithdrawAsync(Task<Place> writing, long known)
    {
        Place place;
        try
        {
            place = await writing;
        }
        catch (Exception exception) when (exception is Db.HarmonyException or OperationCanceledException)
        {
            // There is no entry; or the outcome is unknown, and it ends with its lease.
            return;
        }

        // An entry that is first and was touched by others may be held by an earlier call for the same lease.
        if (!place.IsFirst || place.Before == 0 || place.Before == known)
        {
            await LeaveQuietlyAsync(place);
        }
    }

    private Task<Db.RangeResult> LastBeforeAsync(Place place, CancellationToken cancellationToken) =>
        _database.RangeAsync(
            RangeOf(place.Name) with
            {
                MaxCreateRevision = place.Own.CreateRevision - 1,
                SortTarget = Db.RangeSortTarget.Create,
                SortOrder = Db.RangeSortOrder.Descend,
                Limit = 1,
                KeysOnly = true,
            },
            cancellationToken);

    /// <summary>An entry in the queue.</summary>
    /// <param name="Name">The name of the lock or election.</param>
    /// <param name="Own">Its key, as of when the entry was created or found.</param>
    /// <param name="IsFirst">Whether it was first then.</param>
    /// <param name="Header">The header of that response.</param>
    /// <param name="Before">The revision of the change before that; 0 if the entry is new.</param>
    internal sealed record Place(
        ReadOnlyMemory<byte> Name, Db.KeyValue Own, bool IsFirst, Db.ResponseHeader Header, long Before);
}
