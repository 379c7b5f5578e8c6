using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Builds and drops in steps. The descriptor records each as unfinished first, and every step guards it, so an
/// interrupted run is safe and can be repeated.
/// </summary>
internal sealed class CollectionMaintenance(TransactionRunner runner, StoredCollection stored, CancellationToken token)
{
    private const int StepBytes = 256 * 1024;
    private const int DropStepKeys = 1000;

    public async Task BuildAsync(IndexDefinition index, IProgress<long>? progress)
    {
        IndexDescriptor building = index.Descriptor with { State = IndexState.Building, Build = Guid.NewGuid() };
        Descriptor? registered = await UpdateAsync(descriptor => descriptor switch
        {
            null => stored.Initial,
            { Dropping: true } => throw stored.Mismatch(null, "it is being dropped. Call DropAsync to finish that."),
            _ when descriptor.FindIndex(index.Name) is not null => descriptor,
            _ => descriptor.With(building),
        }).ConfigureAwait(false);
        Guid build = registered!.FindIndex(index.Name)!.Build;
        bool isBuilt = Find(registered, index, build) is { State: IndexState.Ready } or { IsOutdated: true };
        var fill = new IndexFill(stored, index, isBuilt, token);
        UniqueIndexException? duplicate = null;
        long total = 0;
        for (KeyRange rest = KeyRange.Of(stored.Keys.Entries); !rest.IsEmpty && (isBuilt || duplicate is null);)
        {
            IndexFill.Step step;
            try
            {
                step = await runner.RunAsync(
                    async tx =>
                    {
                        Find(await stored.OpenAsync(tx, null, token).ConfigureAwait(false), index, build);
                        return await fill.StepAsync(tx, rest).ConfigureAwait(false);
                    },
                    token).ConfigureAwait(false);
            }
            catch (TransactionTooLargeException) when (fill.TryShrink())
            {
                continue;
            }

            rest = step.Rest;
            total += step.Entries;
            duplicate = duplicate ?? step.Duplicate;
            progress?.Report(total);
        }

        if (duplicate is not null)
        {
            await (isBuilt ? MarkOutdatedAsync(index) : DropAsync(index)).ConfigureAwait(false);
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
            Descriptor? descriptor = await stored.ReadAsync(tx, null, token).ConfigureAwait(false);
            if (descriptor is not { Dropping: false }
                || descriptor.FindIndex(index.Name) is not { State: not IndexState.Dropping } found)
            {
                return true;
            }

            stored.IndexFor(found, null);
            IndexFill.Step step = await new IndexFill(stored, index, isRepair: true, token)
                .StepAsync(tx, new KeyRange(entryKey, [.. entryKey, 0])).ConfigureAwait(false);
            return step.Duplicate is null;
        },
        token);

    public async Task DropAsync(IndexDefinition index)
    {
        await UpdateAsync(descriptor => descriptor?.FindIndex(index.Name) is { State: not IndexState.Dropping } found
            ? descriptor.With(found with { State = IndexState.Dropping })
            : descriptor).ConfigureAwait(false);
        await DeleteAsync(
            KeyRange.Of(stored.Keys.Index(index.Name)),
            descriptor => descriptor.FindIndex(index.Name)?.State == IndexState.Dropping,
            descriptor => descriptor.Without(index.Name)).ConfigureAwait(false);
    }

    public async Task DropAsync()
    {
        await UpdateAsync(current => current is { Dropping: false } ? current with { Dropping = true } : current)
            .ConfigureAwait(false);
        KeyRange contents = KeyRange.Of(stored.Keys.Prefix).Past(stored.Keys.Definition, descending: false);
        await DeleteAsync(contents, descriptor => descriptor.Dropping, _ => null).ConfigureAwait(false);
    }

    private IndexDescriptor Find(Descriptor? descriptor, IndexDefinition index, Guid build)
    {
        if (descriptor is { Dropping: false }
            && descriptor.FindIndex(index.Name) is { State: not IndexState.Dropping } found
            && (found.State == IndexState.Ready || found.IsOutdated || found.Build == build))
        {
            stored.IndexFor(found, null);
            return found;
        }

        throw stored.Mismatch(
            null, $"the index \"{index.Name}\" is dropped or being dropped. Call DropAsync, and then build it again.");
    }

    private async Task DeleteAsync(
        KeyRange range, Func<Descriptor, bool> isDropping, Func<Descriptor, Descriptor?> finish)
    {
        bool isDone;
        do
        {
            isDone = await runner.RunAsync(StepAsync, token).ConfigureAwait(false);
        }
        while (!isDone);

        async ValueTask<bool> StepAsync(Transaction tx)
        {
            if (await stored.ReadAsync(tx, null, token).ConfigureAwait(false) is not { } descriptor
                || !isDropping(descriptor))
            {
                return true;
            }

            var request = new RangeRequest(range.Start, range.End)
            {
                Limit = DropStepKeys,
                KeysOnly = true,
                WithoutCount = true,
            };
            RangeResult keys = await tx.Reader.RangeAsync(request, token).ConfigureAwait(false);
            foreach (KeyValue key in keys.KeyValues.TakeWhile(_ => tx.Writes.Bytes < StepBytes))
            {
                tx.Delete(key.Key.ToArray());
            }

            if (keys.KeyValues.Count == 0)
            {
                tx.Write(stored.Keys.Definition, new BufferedWrite(finish(descriptor)?.ToBytes()));
            }

            return keys.KeyValues.Count == 0;
        }
    }

    private ValueTask<Descriptor?> UpdateAsync(Func<Descriptor?, Descriptor?> change) => runner.RunAsync(
        async tx =>
        {
            Descriptor? before = await stored.ReadAsync(tx, null, token).ConfigureAwait(false);
            Descriptor? after = change(before);
            if (!ReferenceEquals(before, after))
            {
                tx.Put(stored.Keys.Definition, after!.ToBytes());
            }

            return after;
        },
        token);
}
