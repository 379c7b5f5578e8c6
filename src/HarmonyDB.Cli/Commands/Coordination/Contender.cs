using System.Text;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Server.Services;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary>
/// A command's part in the <see cref="WaiterQueue"/> of one name. It repeats requests that fail in a failover, so it
/// keeps its position.
/// </summary>
internal sealed class Contender(IHarmonyDb client, string name, TimeProvider time)
{
    private readonly RetryLoop _retry = new() { Pause = (pause, token) => Task.Delay(pause, time, token) };
    private readonly WaiterQueue _queue = new(client);
    private readonly byte[] _name = Encoding.UTF8.GetBytes(name);

    /// <summary>Adds the key of a lease, and waits until all older keys are gone.</summary>
    /// <exception cref="CommandException">The key was deleted while it waited.</exception>
    public async Task<KeyValue> AcquireAsync(
        long lease, byte[] value, Action waiting, CancellationToken cancellationToken)
    {
        var place = await RetryAsync(() => _queue.JoinAsync(_name, lease, value, cancellationToken), cancellationToken);
        bool hasWaited;
        do
        {
            hasWaited = await RetryAsync(
                () => _queue.WaitForPredecessorAsync(place, waiting, cancellationToken), cancellationToken);
            if (await RetryAsync(() => ExistsAtAsync(place.Own, cancellationToken), cancellationToken) is null)
            {
                throw new CommandException(
                    ExitCode.Failed, "the key of this waiter was deleted", "run the command again");
            }
        }
        while (hasWaited);

        return place.Own;
    }

    /// <summary>Completes when a key has been deleted.</summary>
    public Task DeletionAsync(KeyValue own, CancellationToken cancellationToken) => RetryAsync(
        async () =>
        {
            while (await ExistsAtAsync(own, cancellationToken) is { } revision)
            {
                var watch = new WatchRequest(own.Key) { StartRevision = revision + 1 };
                await _queue.ChangedAsync(watch, cancellationToken);
            }

            return true;
        },
        cancellationToken);

    /// <summary>Reports the owner, and each new owner or value, until it is canceled.</summary>
    public async Task ObserveAsync(Action<KeyValue> report, CancellationToken cancellationToken)
    {
        RangeRequest all = WaiterQueue.RangeOf(_name);

        // Not retried: a wrong endpoint is reported at once.
        RangeResult state = await _queue.FirstAsync(_name, cancellationToken);
        for (long reported = 0; ;)
        {
            if (state.KeyValues is [var owner] && owner.ModRevision != reported)
            {
                reported = owner.ModRevision;
                report(owner);
            }

            var watch = new WatchRequest(all.Key, all.RangeEnd) { StartRevision = state.Header.Revision + 1 };
            state = await RetryAsync(
                async () =>
                {
                    await _queue.ChangedAsync(watch, cancellationToken);
                    return await _queue.FirstAsync(_name, cancellationToken);
                },
                cancellationToken);
        }
    }

    // The revision of a read that found the key; null if the key was deleted.
    private async Task<long?> ExistsAtAsync(KeyValue own, CancellationToken cancellationToken)
    {
        RangeResult state = await client.RangeAsync(new RangeRequest(own.Key), cancellationToken);
        return state.KeyValues is [var found] && found.CreateRevision == own.CreateRevision
            ? state.Header.Revision
            : null;
    }

    private Task<T> RetryAsync<T>(Func<Task<T>> request, CancellationToken cancellationToken) =>
        _retry.IdempotentAsync(request, cancellationToken);
}
