using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// The keys of one job; see docs/internals/format.md. Its switches and its history are under the prefix of its queue,
/// so every release deletes them with it, and a full store admits them.
/// </summary>
internal sealed class JobKeys(string name)
{
    public static readonly DictionaryDefinition<string, StoredJob> Jobs = new("harmony.jobs");

    private const int MaxHistory = 20;

    private static readonly IValueCodec<HistoryEntry> HistoryCodec = ValueCodec.Json<HistoryEntry>();

    private readonly CollectionKeys _keys = new(CollectionKeys.Root, $"{Jobs.Name}.{name}");

    public QueueDefinition<DateTimeOffset> Queue { get; } = new($"{Jobs.Name}.{name}");

    /// <summary>The prefix of the keys that operators write.</summary>
    public byte[] Switches => [.. _keys.Prefix, .. "s/"u8];

    public byte[] Paused => [.. Switches, .. "paused"u8];

    public byte[] Requested => [.. Switches, .. "requested"u8];

    private KeyRange History => KeyRange.Of([.. _keys.Prefix, .. "h/"u8]);

    public static bool IsQueueOfAJob(string queue) => queue.StartsWith($"{Jobs.Name}.", StringComparison.Ordinal);

    /// <summary>Writes or deletes one of the <see cref="Switches"/>.</summary>
    public static Task<bool> SwitchAsync(ICollectionScope scope, byte[] key, bool isOn) => InAsync(scope, tx =>
    {
        tx.Write(key, new BufferedWrite(isOn ? [] : null));
        return ValueTask.FromResult(true);
    });

    public async Task<JobSnapshot> ReadAsync(ICollectionScope scope, CancellationToken token)
    {
        (_, StoredJob? job) = await scope.Open(Jobs).TryGetAsync(name, token).ConfigureAwait(false);
        QueueItem<DateTimeOffset>? item = await scope.Open(Queue).PeekAsync(name, token).ConfigureAwait(false);
        return await InAsync(scope, async tx =>
        {
            tx.CommitsAlone = true;
            await tx.PrefetchAsync([Paused, Requested], token).ConfigureAwait(false);
            KeyValue? receipt = await tx.GetAsync(_keys.Entry(KeyEncoding.Encode(name)), token).ConfigureAwait(false);
            KeyValue? paused = await tx.GetStoredAsync(Paused, token).ConfigureAwait(false);
            KeyValue? requested = await tx.GetStoredAsync(Requested, token).ConfigureAwait(false);
            bool isHeld = receipt is not null && ItemNotes.Parse(receipt.Value.Span).Holder.Length > 0;
            return new JobSnapshot(job, item, isHeld, paused?.ModRevision ?? 0, requested?.ModRevision ?? 0);
        }).ConfigureAwait(false);
    }

    /// <summary>Adds to the history. The transaction must also write the job, which guards the numbering.</summary>
    public Task RecordAsync(ICollectionScope scope, JobAttempt ended, string? stackTrace) => InAsync(scope, async tx =>
    {
        var request = new RangeRequest(History.Start, History.End) { KeysOnly = true };
        RangeResult kept = await tx.Reader.RangeAsync(request, default).ConfigureAwait(false);
        foreach (KeyValue old in kept.KeyValues.SkipLast(MaxHistory - 1))
        {
            tx.Delete(old.Key.ToArray());
        }

        long count = kept.KeyValues is [.., var last] ? KeyType.Decode<long>(last.Key.Span[History.Start.Length..]) : 0;
        tx.Put([.. History.Start, .. KeyEncoding.Encode(count + 1)], HistoryCodec.Encode(new(ended, stackTrace)));
        return true;
    });

    /// <summary>The attempts that have ended, newest first.</summary>
    public Task<IReadOnlyList<RecordedRun>> HistoryAsync(ICollectionScope scope, CancellationToken token) =>
        InAsync<IReadOnlyList<RecordedRun>>(scope, async tx =>
        {
            StoredCollection stored = ((Scope)scope).Catalog.Of(Queue);
            RangeResult kept = await tx.Reader.RangeAsync(new(History.Start, History.End), token).ConfigureAwait(false);
            return
            [
                .. kept.KeyValues.Reverse()
                    .Select(each => stored.Decode(HistoryCodec, each.Key.Span[History.Start.Length..], each.Value.Span))
                    .Select(entry => new RecordedRun(entry.Attempt, entry.StackTrace)),
            ];
        });

    private static Task<T> InAsync<T>(ICollectionScope transaction, Func<Transaction, ValueTask<T>> operation) =>
        ((Scope)transaction).RunAsync(operation, default).AsTask();

    private sealed record HistoryEntry(JobAttempt Attempt, string? StackTrace);
}
