using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Defines a counter.</summary>
/// <param name="name">1 to 128 ASCII letters, digits, '.', '-' and '_'.</param>
public sealed class CounterDefinition(string name)
    : CollectionDefinition<HarmonyCounter>(name, new(CollectionKind.Counter))
{
    internal override HarmonyCounter Open(Scope scope, StoredCollection stored) => new(scope, stored);
}

/// <summary>An exact 64-bit counter whose adds never conflict. It starts at 0, and wraps on overflow.</summary>
/// <remarks>Thread-safe. See <see cref="HarmonyCollections"/> for durability and errors.</remarks>
public sealed class HarmonyCounter
{
    // Each add is a key of its own, and a read adds them up. So a program folds them into the state key after so many.
    private const int FoldDeltas = 32;
    private const int AddsPerFoldByChance = 256;
    private const int MaxFoldDeltas = 2048;
    private const int MaxBatchAdds = 4096;

    private readonly Scope _scope;
    private readonly StoredCollection _stored;
    private readonly Batcher<long>? _batcher;

    internal HarmonyCounter(Scope scope, StoredCollection stored)
    {
        _scope = scope;
        _stored = stored;
        _batcher = scope.Standalone is null ? null : new Batcher<long>(Scheduler.Default, MaxBatchAdds, SendAsync);
    }

    /// <summary>Adds an amount, which may be negative. Concurrent adds outside transactions share a commit.</summary>
    public ValueTask AddAsync(long amount = 1, CancellationToken cancellationToken = default) => new(
        _scope.CommitsAlone()
            ? _batcher!.SubmitAsync(amount, cancellationToken)
            : _scope.RunAsync(tx => WriteAsync(tx, amount, cancellationToken), cancellationToken).AsTask());

    /// <summary>Reads the value. A transaction that reads it and writes conflicts with concurrent adds.</summary>
    public ValueTask<long> GetAsync(CancellationToken cancellationToken = default) => _scope.ReadAsync(
        async tx =>
        {
            // Only a fold deletes deltas, and it changes the state key.
            CollectionKeys keys = _stored.Keys;
            var deltas =
                new RangeCursor(tx, KeyRange.Of(keys.Entries), guards: ScanGuards.Range, demand: KeyDemand.All);
            await deltas.BeginWithAsync([keys.Definition, keys.State], cancellationToken).ConfigureAwait(false);
            long sum = _stored.NumberOf(await _stored.GetStateAsync(tx, cancellationToken).ConfigureAwait(false));
            deltas.HideIfDropped();
            while (await deltas.NextAsync(cancellationToken).ConfigureAwait(false) is { } delta)
            {
                sum += _stored.DeltaOf(delta);
            }

            return sum;
        },
        cancellationToken);

    /// <summary>Moves deltas into the state key. It conflicts only with another fold.</summary>
    internal ValueTask<int> FoldAsync(Transaction tx) => FoldAsync(tx, minDeltas: 1);

    private async ValueTask<int> FoldAsync(Transaction tx, int minDeltas)
    {
        // It stands in no line, where adds would have to wait for it.
        await _stored.OpenAsync(tx, null, default).ConfigureAwait(false);
        long sum = _stored.NumberOf(await tx.GetAsync(_stored.Keys.State, default).ConfigureAwait(false));
        var deltas = new RangeCursor(tx, KeyRange.Of(_stored.Keys.Entries), guards: ScanGuards.None);
        List<byte[]> folded = [];
        while (folded.Count < MaxFoldDeltas && await deltas.NextAsync(default).ConfigureAwait(false) is { } delta)
        {
            sum += _stored.DeltaOf(delta);
            folded.Add(delta.Key.ToArray());
        }

        // After a conflict, another fold has usually done the work.
        if (folded.Count < (tx.IsRetry ? FoldDeltas : minDeltas))
        {
            return 0;
        }

        folded.ForEach(tx.Delete);
        tx.Put(_stored.Keys.State, StateCodec.Encode(sum));
        return folded.Count;
    }

    private async Task<Func<int, bool>> SendAsync(IReadOnlyList<long> amounts)
    {
        long sum = amounts.Aggregate((total, amount) => total + amount);
        await _scope.Standalone!.RunAsync(tx => WriteAsync(tx, sum, default), readsLocally: true, default)
            .ConfigureAwait(false);
        return _ => true;
    }

    private async ValueTask<bool> WriteAsync(Transaction tx, long amount, CancellationToken token)
    {
        await _stored.OpenBlindAsync(tx, token).ConfigureAwait(false);
        if (_scope.Runner is not { } runner)
        {
            long sum = _stored.NumberOf(await tx.GetAsync(_stored.Keys.State, token).ConfigureAwait(false));
            tx.Put(_stored.Keys.State, StateCodec.Encode(sum + amount));
            return true;
        }

        tx.Put(_stored.Keys.Entry(KeyEncoding.Encode(Guid.CreateVersion7())), StateCodec.Encode(amount));
        tx.ContendFor(_stored.Keys.State, _stored.Keys.Lines);

        // Also by chance, so that processes that add only a few times fold too.
        bool isChosen = Random.Shared.Next(AddsPerFoldByChance) == 0;
        if (_stored.CountAdd() >= FoldDeltas || isChosen)
        {
            tx.Committed += () =>
            {
                if (_stored.TryTakeAdds(FoldDeltas) || isChosen)
                {
                    _ = Task.Run(() => FoldInBackgroundAsync(runner), CancellationToken.None);
                }
            };
        }

        return true;
    }

    private async Task FoldInBackgroundAsync(TransactionRunner runner)
    {
        BackgroundWork.Begin();
        try
        {
            int folded;
            do
            {
                folded = await runner.RunAsync(tx => FoldAsync(tx, FoldDeltas / 2), default).ConfigureAwait(false);
            }
            while (folded == MaxFoldDeltas);
        }
        catch (Exception e) when (e is HarmonyException or ObjectDisposedException)
        {
            // The value is exact without this fold, and a later add starts another.
        }
    }
}
