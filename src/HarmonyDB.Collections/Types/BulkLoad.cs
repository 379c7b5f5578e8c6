using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Writes any number of entries in order, in transactions. Each is prepared while the last commits.</summary>
internal sealed class BulkLoad(
    TransactionRunner runner, StoredCollection stored, IMergingCodec? codec, IProgress<long>? progress)
{
    private const int MaxBatchBytes = 512 << 10;

    private readonly InsertRequests _inserts = new(stored, codec);
    private int _batchEntries = 1000;
    private bool _expectsNewKeys = true;
    private long _written;

    /// <summary>Returns the number of entries. No write is in flight when it ends, also by an exception.</summary>
    public async Task<long> RunAsync(IAsyncEnumerable<EntryChange> entries, CancellationToken token)
    {
        Task previous = Task.CompletedTask;
        Task last = previous;
        List<EntryChange> batch = [];
        long bytes = 0;
        try
        {
            await foreach (EntryChange entry in entries.WithCancellation(token).ConfigureAwait(false))
            {
                batch.Add(entry);
                bytes += entry.Key.Length + entry.Write.Value!.Length;
                if (batch.Count >= _batchEntries || bytes >= MaxBatchBytes)
                {
                    await previous.ConfigureAwait(false);
                    previous = last;
                    last = WriteAsync(batch, last, token);
                    batch = new(batch.Count);
                    bytes = 0;
                }
            }

            last = batch.Count > 0 ? WriteAsync(batch, last, token) : last;
        }
        finally
        {
            await last.ConfigureAwait(false);
        }

        return _written;
    }

    private async Task WriteAsync(List<EntryChange> batch, Task previous, CancellationToken token)
    {
        try
        {
            // A batch that reads must see the one before.
            bool isBlind = _expectsNewKeys && _written > 0;
            await (isBlind ? Task.CompletedTask : previous).ConfigureAwait(false);
            TxnRequest? insert = isBlind ? _inserts.TryBuild(batch) : null;
            if (insert is null || !await TryCommitAsync(insert, previous, token).ConfigureAwait(false))
            {
                // After a conflict, another blind attempt would meet it again.
                isBlind &= insert is null;
                await runner.RunAsync(tx => FillAsync(tx, batch, isBlind, previous, token), token)
                    .ConfigureAwait(false);
            }

            _written += batch.Count;
            progress?.Report(_written);
        }
        catch (TransactionTooLargeException) when (batch.Count > 1 && !previous.IsFaulted)
        {
            int half = _batchEntries = batch.Count / 2;
            await WriteAsync(batch[..half], previous, token).ConfigureAwait(false);
            await WriteAsync(batch[half..], previous, token).ConfigureAwait(false);
        }
        finally
        {
            // The earlier failure is the one to report.
            await previous.ConfigureAwait(false);
        }
    }

    private async ValueTask<bool> TryCommitAsync(TxnRequest insert, Task previous, CancellationToken token)
    {
        await previous.ConfigureAwait(false);
        bool isCommitted = await runner.Committer.TryCommitAsync(insert, token).ConfigureAwait(false);
        _inserts.GuardsRanges &= isCommitted;
        _expectsNewKeys |= isCommitted;
        return isCommitted;
    }

    private async ValueTask<bool> FillAsync(
        Transaction tx,
        List<EntryChange> batch,
        bool isBlind,
        Task previous,
        CancellationToken token)
    {
        await stored.OpenBlindAsync(tx, token).ConfigureAwait(false);
        tx.AssumesMissing = isBlind && !tx.IsRetry;
        bool areNew = true;
        for (int i = 0; i < batch.Count; i++)
        {
            if (!tx.AssumesMissing)
            {
                byte[] key = stored.Keys.Entry(batch[i].Key);
                IEnumerable<byte[]> following = batch.Skip(i + 1).Select(entry => stored.Keys.Entry(entry.Key));
                await tx.ReadAheadAsync(key, following, token).ConfigureAwait(false);
                areNew &= await tx.PeekStoredAsync(key, token).ConfigureAwait(false) is null;
            }

            await stored.MergeAsync(tx, batch[i], codec, token).ConfigureAwait(false);
        }

        await previous.ConfigureAwait(false);
        _expectsNewKeys = areNew;
        return true;
    }
}
