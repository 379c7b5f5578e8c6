using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary>
/// The keys of a lock or an election: one for each waiting lease, and the oldest one is the owner. etcd's clients use
/// the same keys, so they and this command exclude each other.
/// </summary>
internal sealed class WaiterQueue(IHarmonyDb client, string name, TimeProvider time)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(250);

    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(name + "/");

    private RangeRequest Oldest => new(_prefix, RangeEnd.OfPrefix(_prefix))
    {
        SortTarget = RangeSortTarget.Create,
        SortOrder = RangeSortOrder.Ascend,
        Limit = 1,
    };

    /// <summary>Adds the key of a lease, and waits until all older keys are gone. Survives a failover.</summary>
    /// <exception cref="CommandException">The key was deleted while it waited.</exception>
    public async Task<KeyValue> AcquireAsync(
        long lease, byte[] value, Action waiting, CancellationToken cancellationToken)
    {
        byte[] key = [.. _prefix, .. Encoding.ASCII.GetBytes($"{lease:x}")];
        var join = new TxnRequest
        {
            Compares = [TxnCompare.CreateRevision(key, TxnCompareResult.Equal, 0)],
            Success = [new PutRequest(key, value) { Lease = lease }, new RangeRequest(key)],
            Failure = [new RangeRequest(key)],
        };
        TxnResult joined = await RetryAsync(() => client.TxnAsync(join, cancellationToken), cancellationToken);
        KeyValue own = ((RangeResult)joined.Results[^1]).KeyValues[0];
        var check = new TxnRequest
        {
            Compares = [TxnCompare.CreateRevision(key, TxnCompareResult.Equal, own.CreateRevision)],
            Success = [Oldest with { SortOrder = RangeSortOrder.Descend, MaxCreateRevision = own.CreateRevision - 1 }],
        };
        while (true)
        {
            TxnResult state = await RetryAsync(() => client.TxnAsync(check, cancellationToken), cancellationToken);
            if (state.Results is not [RangeResult older])
            {
                throw new CommandException(
                    ExitCode.Failed, "the key of this waiter was deleted", "run the command again");
            }

            if (older.KeyValues is not [var predecessor])
            {
                return own;
            }

            waiting();
            await ChangeAsync(new WatchRequest(predecessor.Key), state.Header.Revision, cancellationToken);
        }
    }

    /// <summary>Completes when a key has been deleted.</summary>
    public async Task DeletionAsync(KeyValue own, CancellationToken cancellationToken)
    {
        var read = new RangeRequest(own.Key);
        while (await RetryAsync(() => client.RangeAsync(read, cancellationToken), cancellationToken) is var state
            && state.KeyValues is [var current] && current.CreateRevision == own.CreateRevision)
        {
            await ChangeAsync(new WatchRequest(own.Key), state.Header.Revision, cancellationToken);
        }
    }

    /// <summary>Reports the owner, and each new owner or value, until it is canceled.</summary>
    public async Task ObserveAsync(Action<KeyValue> report, CancellationToken cancellationToken)
    {
        // Not retried: a wrong endpoint is reported at once.
        RangeResult state = await client.RangeAsync(Oldest, cancellationToken);
        for (long reported = 0; ;)
        {
            if (state.KeyValues is [var owner] && owner.ModRevision != reported)
            {
                reported = owner.ModRevision;
                report(owner);
            }

            await ChangeAsync(new WatchRequest(_prefix, Oldest.RangeEnd), state.Header.Revision, cancellationToken);
            state = await RetryAsync(() => client.RangeAsync(Oldest, cancellationToken), cancellationToken);
        }
    }

    /// <summary>Waits until something may have changed after a revision.</summary>
    private async Task ChangeAsync(WatchRequest request, long revision, CancellationToken cancellationToken)
    {
        try
        {
            await client.WatchAsync(request with { StartRevision = revision + 1 }, cancellationToken)
                .AnyAsync(response => response.Events.Count > 0, cancellationToken);
        }
        catch (HarmonyException exception) when (exception is CompactedRevisionException or { IsTransient: true })
        {
            await Task.Delay(RetryInterval, time, cancellationToken);
        }
    }

    private async Task<T> RetryAsync<T>(Func<Task<T>> request, CancellationToken cancellationToken)
    {
        for (int failures = 1; ; failures++)
        {
            try
            {
                return await request();
            }
            catch (HarmonyException exception) when (exception.IsTransient)
            {
                await Task.Delay(Backoff.After(failures), time, cancellationToken);
            }
        }
    }
}
