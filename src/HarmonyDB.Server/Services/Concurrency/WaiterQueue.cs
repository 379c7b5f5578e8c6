using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Whose turn it is under a name: each lease that waits has a key there, and the oldest key has its turn. Etcd's
/// clients lock and elect with the same keys when they do it by themselves, so that all wait for each other.
/// </summary>
internal sealed class WaiterQueue
{
    // That of a session of etcd's clients.
    private static readonly TimeSpan OwnLeaseTimeToLive = TimeSpan.FromSeconds(60);

    // Whoever gave up is not to wait for a leader that is not there.
    private static readonly TimeSpan LeavePatience = TimeSpan.FromSeconds(1);

    private readonly Db.IHarmonyDb _database;

    // Places that are being written, or taken back because their caller gave up, by their keys in Latin-1. There is one
    // write for each, however often it is asked for.
    private readonly ConcurrentDictionary<string, Task> _unsettled = new();

    public WaiterQueue(Db.IHarmonyDb database)
    {
        _database = database;
    }

    /// <summary>Takes a place at the end, or finds the one that the lease has.</summary>
    /// <param name="name">What it is about.</param>
    /// <param name="lease">Whose place it is; 0 for a new lease, which nobody renews.</param>
    /// <param name="value">The value of the key, if it is not there yet.</param>
    /// <param name="cancellationToken">Gives up, and the place with it.</param>
    /// <exception cref="Db.LeaseException">There is no such lease.</exception>
    public async Task<Place> JoinAsync(
        ReadOnlyMemory<byte> name, long lease, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        var owner = lease != 0
            ? lease
            : (await _database.GrantLeaseAsync(new Db.GrantLeaseRequest(OwnLeaseTimeToLive), cancellationToken)).Id;
        return await JoinOrTakeBackAsync(name, owner, value, 0, cancellationToken);
    }

    /// <summary>Waits for the turn of a place, and leaves the place if it cannot.</summary>
    /// <returns>The place that has its turn: a later one if the first was lost on the way.</returns>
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

                // Those before it may be gone because time has passed, and so may it; or an earlier call for the same
                // lease gave it up.
                place = await JoinOrTakeBackAsync(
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

    /// <summary>Gives a place up; nothing happens if it is another's by now.</summary>
    public async Task<Db.ResponseHeader> LeaveAsync(
        ReadOnlyMemory<byte> key, long createRevision, CancellationToken cancellationToken) =>
        (await _database.TxnAsync(
            new Db.TxnRequest
            {
                Compares = [Db.TxnCompare.CreateRevision(key, Db.TxnCompareResult.Equal, createRevision)],
                Success = [new Db.DeleteRangeRequest(key)],
            },
            cancellationToken)).Header;

    /// <summary>
    /// Gives up a place that nobody has touched since. One that cannot be given up ends with its lease.
    /// </summary>
    public async Task LeaveQuietlyAsync(Place place)
    {
        using var patience = new CancellationTokenSource(LeavePatience);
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
    /// Writes a place, in a way that does no harm when it is done twice: once more if nobody knows whether it was
    /// written. It would be in everybody's way, and nobody would hold it.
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

    /// <summary>The key whose turn it is, if there is one.</summary>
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
            // So much has happened since that the keys have to be read anew.
        }
    }

    /// <summary>All keys of a name.</summary>
    public static Db.RangeRequest RangeOf(ReadOnlyMemory<byte> name)
    {
        var prefix = PrefixOf(name);
        return new Db.RangeRequest(prefix, Db.RangeEnd.OfPrefix(prefix.Span));
    }

    /// <summary>
    /// The key whose turn it is, without its value: an answer with more than one large value would be left out on its
    /// way from the leader.
    /// </summary>
    public static Db.RangeRequest FirstKeyOf(ReadOnlyMemory<byte> name) => FirstOf(name) with { KeysOnly = true };

    private static Db.RangeRequest FirstOf(ReadOnlyMemory<byte> name) =>
        RangeOf(name) with { SortTarget = Db.RangeSortTarget.Create, SortOrder = Db.RangeSortOrder.Ascend, Limit = 1 };

    private static ReadOnlyMemory<byte> PrefixOf(ReadOnlyMemory<byte> name) => (byte[])[.. name.Span, (byte)'/'];

    /// <param name="name">What it is about.</param>
    /// <param name="lease">Whose place it is.</param>
    /// <param name="value">The value of the key, if it is not there yet.</param>
    /// <param name="known">The last change of the place that the caller has; 0 if it has none.</param>
    /// <param name="cancellationToken">Gives up, and the place with it.</param>
    private async Task<Place> JoinOrTakeBackAsync(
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

        // A place that an earlier call is about to take back would look like one that it holds.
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
                    // It is written all the same, and would be in everybody's way for as long as the lease lives. The
                    // caller does not wait for that.
                    await TakeBackAsync(writing, known);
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

            // Without a value that is known here: a session keeps no large answer for a second time.
            Success =
            [
                new Db.PutRequest(key, value) { Lease = lease },
                new Db.RangeRequest(key) { KeysOnly = true },
                FirstKeyOf(name),
            ],

            // Touched, so that an earlier call for the same lease, which gives it up at this moment, no longer takes it
            // away.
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

    private async Task TakeBackAsync(Task<Place> writing, long known)
    {
        Place place;
        try
        {
            place = await writing;
        }
        catch (Exception exception) when (exception is Db.HarmonyException or OperationCanceledException)
        {
            // There is none; or nobody knows, and it ends with its lease.
            return;
        }

        // One that has its turn and that others touched may be held by an earlier call for the same lease.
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

    /// <summary>A place in the queue.</summary>
    /// <param name="Name">What it is about.</param>
    /// <param name="Own">Its key, as it was when the place was taken or found.</param>
    /// <param name="IsFirst">Whether it had its turn then.</param>
    /// <param name="Header">Where and when that was.</param>
    /// <param name="Before">The revision of the change before that; 0 if the place is new.</param>
    internal sealed record Place(
        ReadOnlyMemory<byte> Name, Db.KeyValue Own, bool IsFirst, Db.ResponseHeader Header, long Before);
}
