using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>One query of a transaction. It can stop at a page that finds no room, and continue there.</summary>
/// <param name="query">The query.</param>
internal sealed class EventFetch(EventQuery query)
{
    private EventQuery _rest = query;

    public List<StoredEvent> Events { get; private init; } = [];

    /// <summary>That of its first page.</summary>
    public JournalGuard? Guard { get; private set; }

    /// <summary>The state that it reads; null below cluster version 10.</summary>
    public JournalPoint? Point => _rest.AsOf;

    /// <summary>Whether a delete or a repair since that state may have changed its events.</summary>
    public bool IsAltered { get; private set; }

    /// <summary>The state of the store that served all of its pages; null if there were several.</summary>
    public StorePoint? Served { get; private set; }

    public bool IsComplete { get; private set; }

    /// <summary>A query that was answered from memory.</summary>
    public static EventFetch Of(JournalGuard guard, List<StoredEvent> events) =>
        new(new()) { Guard = guard, Events = events, IsComplete = true };

    /// <summary>Reads pages until the last one, or one that may not be kept.</summary>
    public async Task ContinueAsync(
        IOwnStreams source, ReadConsistency consistency, Func<GuardedPage, bool> tryKeep, CancellationToken token)
    {
        EventQuery rest = _rest with { OnAltered = () => IsAltered = true };
        await foreach (GuardedPage page in source.ReadGuardedAsync(rest, consistency, token).ConfigureAwait(false))
        {
            if (!tryKeep(page))
            {
                return;
            }

            Add(page);
        }

        IsComplete = true;
    }

    private void Add(GuardedPage page)
    {
        if (Guard is null)
        {
            Guard = page.Guard ?? throw ClusterVersionException.TooOld();
            Served = page.Served;
            _rest = _rest with
            {
                Through = Math.Min(_rest.Through, Guard.IsTag ? Guard.Position : Guard.Highest),
                AsOf = _rest.AsOf ?? page.Point,
            };
        }

        Served = page.Served == Served ? Served : null;
        Events.AddRange(page.Events);
        if (page.Events is [.., var last])
        {
            _rest = _rest with { After = Guard.IsTag ? last.Position : last.SequenceNumber };
        }
    }
}
