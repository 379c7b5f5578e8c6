using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Builds and drops in steps. The descriptor records each as unfinished first, and every step guards it, so an
/// interrupted run is safe and can be repeated.
/// </summary>
internal sealed class CollectionMaintenance(TransactionRunner runner, StoredCollection stored, CancellationToken token)
{
    public async Task BuildAsync(IndexDefinition index, IProgress<long>? progress)
    {
        IndexDescriptor building = index.Descriptor with { State = IndexState.Building, Build = Guid.NewGuid() };
        await SweepAsync(index, waits: true).ConfigureAwait(false);
        await runner.RunAsync(tx => stored.OpenOrCreateAsync(tx, null, token), token).ConfigureAwait(false);
        Descriptor? registered = await UpdateAsync(descriptor =>
            descriptor?.FindIndex(index.Name) is null ? descriptor?.With(building) : descriptor).ConfigureAwait(false);
        Guid build = registered?.FindIndex(index.Name)!.Build ?? default;
        bool isBuilt = Find(registered, index, build) is { State: IndexState.Ready } or { IsOutdated: true };
        UniqueIndexException? duplicate = await FillAsync(index, build, isBuilt, progress).ConfigureAwait(false);
        if (duplicate is not null)
        {
            await (isBuilt ? MarkOutdatedAsync(index) : DropAsync(index)).ConfigureAwait(false);
            await SweepAsync(index, waits: true).ConfigureAwait(false);
            throw duplicate;
        }

        // It is written even if another build has finished first, so that its revision shows the end of this one.
        await UpdateAsync(descriptor =>
        {
            Find(descriptor, index, build);
            return descriptor!.With(index.Descriptor);
        }).ConfigureAwait(false);
    }

    /// <summary>Takes a complete index out of use in all programs, until a build has ended.</summary>
    public Task MarkOutdatedAsync(IndexDefinition index) => UpdateAsync(descriptor =>
        descriptor?.FindIndex(index.Name) is { State: IndexState.Ready } found
            ? descriptor.With(found with { State = IndexState.Building, Build = Guid.Empty })
            : descriptor).AsTask();

    /// <summary>Adds the keys that one entry lacks, unless the index is dropped; false if it is a duplicate.</summary>
    public ValueTask<bool> TryIndexAsync(IndexDefinition index, byte[] entryKey) => runner.RunAsync(
        async tx =>
        {
            Descriptor? descriptor = await stored.OpenAsync(tx, null, token).ConfigureAwait(false);
            if (descriptor?.FindIndex(index.Name) is not { State: not IndexState.Dropping } found)
            {
                return true;
            }

            stored.IndexFor(found, null);
            var fill = new IndexFill(stored, index, isRepair: true, token);
            IndexFill.Part part = await fill.ReadAsync(tx, new(entryKey, [.. entryKey, 0])).ConfigureAwait(false);
            bool areUnique = true;
            foreach (IndexFill.Candidate candidate in part.Candidates)
            {
                areUnique &= await fill.EnsureAsync(tx, candidate).ConfigureAwait(false) is null;
            }

            return areUnique;
        },
        token);

    /// <summary>Takes an index out of use. If that is done already, or it is small, waits until it is gone.</summary>
    public async Task DropAsync(IndexDefinition index)
    {
        bool isMarkedNow = false;
        await UpdateAsync(descriptor =>
        {
            IndexDescriptor? found = descriptor?.FindIndex(index.Name);
            isMarkedNow = found is { State: not IndexState.Dropping };
            return isMarkedNow ? descriptor!.With(found! with { State = IndexState.Dropping }) : descriptor;
        }).ConfigureAwait(false);
        bool waits = !isMarkedNow || !await IsLargeAsync(KeyRange.Of(stored.PrefixOf(index))).ConfigureAwait(false);
        await SweepAsync(index, waits).ConfigureAwait(false);
    }

    /// <summary>Drops the collection in one commit. If it is dropped already, waits until its keys are gone.</summary>
    public async Task DropAsync()
    {
        KeyRange contents = KeyRange.Of(stored.Keys.Prefix).Past(stored.Keys.Definition, descending: false);
        while (await ReadAsync().ConfigureAwait(false) is (var descriptor, { } source))
        {
            if (descriptor is null)
            {
                await stored.SweepAsync(runner.Database, source.ModRevision).WaitAsync(token).ConfigureAwait(false);
                return;
            }

            bool isLarge = await IsLargeAsync(contents).ConfigureAwait(false);
            if (await TryDropAsync(source, isLarge ? descriptor : null, new(contents.Start, contents.End))
                .ConfigureAwait(false))
            {
                return;
            }
        }
    }

    // The descriptor, unless the collection is missing or dropped; and its key, unless that is missing.
    private async Task<(Descriptor? Descriptor, KeyValue? Source)> ReadAsync()
    {
        Transaction read = runner.BeginRead();
        return (
            await stored.OpenAsync(read, null, token).ConfigureAwait(false),
            await read.GetAsync(stored.Keys.Definition, token).ConfigureAwait(false));
    }

    private async Task<bool> IsLargeAsync(KeyRange keys) => (await runner.Database
        .RangeAsync(DropSweep.FirstKeysOf(new(keys.Start, keys.End)), token).ConfigureAwait(false)).More;

    // Deletes an index if it is dropped.
    private async Task SweepAsync(IndexDefinition index, bool waits)
    {
        (Descriptor? descriptor, KeyValue? source) = await ReadAsync().ConfigureAwait(false);
        if (descriptor?.FindIndex(index.Name)?.State == IndexState.Dropping)
        {
            Task sweep = stored.SweepAsync(runner.Database, source!.ModRevision);
            await (waits ? sweep.WaitAsync(token) : Task.CompletedTask).ConfigureAwait(false);
        }
    }

    // Returns the first duplicate. A first build ends there. The next part is read while one is written.
    private async Task<UniqueIndexException?> FillAsync(
        IndexDefinition index, Guid build, bool isBuilt, IProgress<long>? progress)
    {
        var fill = new IndexFill(stored, index, isBuilt, token);
        UniqueIndexException? duplicate = null;
        Task<IndexFill.Part>? next = ReadAsync(KeyRange.Of(stored.Keys.Entries));
        try
        {
            for (long entries = 0; next is not null && MayGoOn();)
            {
                IndexFill.Part part = await next.ConfigureAwait(false);
                next = part.Rest.IsEmpty ? null : Task.Run(() => ReadAsync(part.Rest), token);
                for (int done = 0; done < part.Candidates.Count && MayGoOn();)
                {
                    IndexFill.Step step = await StepAsync(part, done).ConfigureAwait(false);
                    done += step.Keys;
                    duplicate ??= step.Duplicate;
                    progress?.Report(entries + ((long)part.Entries * done / part.Candidates.Count));
                }

                entries += part.Entries;
                if (part.Candidates is [])
                {
                    progress?.Report(entries);
                }
            }
        }
        finally
        {
            await (next ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return duplicate;

        bool MayGoOn() => isBuilt || duplicate is null;

        Task<IndexFill.Part> ReadAsync(KeyRange rest) => RunAsync(tx => fill.ReadAsync(tx, rest));

        async Task<IndexFill.Step> StepAsync(IndexFill.Part part, int first)
        {
            try
            {
                return await RunAsync(tx => fill.StepAsync(tx, part, first)).ConfigureAwait(false);
            }
            catch (TransactionTooLargeException) when (fill.TryShrink())
            {
                return default;
            }
        }

        Task<T> RunAsync<T>(Func<Transaction, ValueTask<T>> work) => runner.RunAsync(
            async tx =>
            {
                Find(await stored.OpenAsync(tx, null, token).ConfigureAwait(false), index, build);
                return await work(tx).ConfigureAwait(false);
            },
            token).AsTask();
    }

    // A large collection only gets its mark, and a small one is deleted at once.
    private async Task<bool> TryDropAsync(KeyValue source, Descriptor? large, DeleteRangeRequest contents)
    {
        byte[]? mark = large is null ? null : (large with { Dropping = true }).ToBytes();

        // This never runs. It refuses a login that may not delete all that the mark leads to delete.
        var permission = new TxnRequest { Failure = [contents] };
        var drop = new TxnRequest
        {
            Compares = [TxnCompare.Unchanged(stored.Keys.Definition, source.ModRevision)],
            Success = mark is null
                ? [new DeleteRangeRequest(source.Key), contents]
                : [new PutRequest(source.Key, mark), permission],
        };
        TxnResult result = await runner.Database.TxnAsync(drop, token).ConfigureAwait(false);
        if (result.Succeeded && mark is not null)
        {
            _ = stored.SweepAsync(runner.Database, result.Header.Revision);
        }

        return result.Succeeded;
    }

    private IndexDescriptor Find(Descriptor? descriptor, IndexDefinition index, Guid build)
    {
        if (descriptor?.FindIndex(index.Name) is { State: not IndexState.Dropping } found
            && (found.State == IndexState.Ready || found.IsOutdated || found.Build == build))
        {
            stored.IndexFor(found, null);
            return found;
        }

        throw stored.Mismatch(
            null, $"the index \"{index.Name}\" was dropped during its build. Build it again.");
    }

    private ValueTask<Descriptor?> UpdateAsync(Func<Descriptor?, Descriptor?> change) => runner.RunAsync(
        async tx =>
        {
            Descriptor? before = await stored.OpenAsync(tx, null, token).ConfigureAwait(false);
            Descriptor? after = change(before);
            if (!ReferenceEquals(before, after))
            {
                tx.Put(stored.Keys.Definition, after!.ToBytes());
            }

            return after;
        },
        token);
}
