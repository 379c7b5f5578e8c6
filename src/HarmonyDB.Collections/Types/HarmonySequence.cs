using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Defines a sequence.</summary>
/// <param name="name">1 to 128 ASCII letters, digits, '.', '-' and '_'.</param>
public sealed class SequenceDefinition(string name)
    : CollectionDefinition<HarmonySequence>(name, new(CollectionKind.Sequence))
{
    internal override HarmonySequence Open(Scope scope, StoredCollection stored) => new(scope, stored);
}

/// <summary>Hands out the numbers 1, 2, 3 and so on, each once.</summary>
/// <remarks>Thread-safe. See <see cref="HarmonyCollections"/> for durability and errors.</remarks>
public sealed class HarmonySequence
{
    // The last number is the state key's version plus its value. A put that keeps the value takes one without a read.
    private readonly Scope _scope;
    private readonly StoredCollection _stored;

    internal HarmonySequence(Scope scope, StoredCollection stored)
    {
        _scope = scope;
        _stored = stored;
    }

    /// <summary>
    /// Takes the next number. Outside a transaction this never conflicts. Inside one, the number is used only if the
    /// transaction commits, and concurrent callers take turns.
    /// </summary>
    public async ValueTask<long> NextAsync(CancellationToken cancellationToken = default)
    {
        if (_scope.Standalone is not { } runner || !_scope.CommitsAlone())
        {
            return await _scope.RunAsync(tx => TakeAsync(tx, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
        }

        for (KeyValue? known = _stored.Known; ; known = null)
        {
            known ??= await runner.RunAsync(tx => CreateAsync(tx, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            if (known is not { ModRevision: > 0 })
            {
                continue;
            }

            var request = new TxnRequest
            {
                Compares = [TxnCompare.ModRevision(known.Key, TxnCompareResult.Equal, known.ModRevision)],
                Success = [new PutRequest(_stored.Keys.State, default) { IgnoreValue = true, PreviousKeyValue = true }],
            };
            TxnResult result = await runner.Database.TxnAsync(request, cancellationToken).ConfigureAwait(false);
            if (result.Results is [PutResult { Previous: { } previous }])
            {
                return previous.Version + _stored.NumberOf(previous) + 1;
            }
        }
    }

    // Returns the descriptor's key, which has no revision yet if this transaction creates it.
    private async ValueTask<KeyValue?> CreateAsync(Transaction tx, CancellationToken token)
    {
        if (await _stored.OpenAsync(tx, null, token).ConfigureAwait(false) is null)
        {
            await _stored.OpenOrCreateAsync(tx, null, token).ConfigureAwait(false);
            tx.Put(_stored.Keys.State, StateCodec.Encode(-1));
        }

        return await tx.GetAsync(_stored.Keys.Definition, token).ConfigureAwait(false);
    }

    private async ValueTask<long> TakeAsync(Transaction tx, CancellationToken token)
    {
        long offset = _stored.NumberOf(await _stored.GetStateAsync(tx, token).ConfigureAwait(false));
        await _stored.OpenOrCreateAsync(tx, null, token).ConfigureAwait(false);

        // A read model's reader supplies no versions, so there the value is the whole number.
        long version = 0;
        if (tx.Mode == TransactionMode.Guarded)
        {
            version = ((await tx.GetStoredAsync(_stored.Keys.State, token).ConfigureAwait(false))?.Version ?? 0) + 1;

            // The commit raises the version by one, which accounts for the transaction's first number.
            offset -= tx.Writes.Find(_stored.Keys.State) is null ? 1 : 0;
        }

        tx.Put(_stored.Keys.State, StateCodec.Encode(offset + 1));
        tx.ContendFor(_stored.Keys.State, _stored.Keys.Lines);
        return version + offset + 1;
    }
}
