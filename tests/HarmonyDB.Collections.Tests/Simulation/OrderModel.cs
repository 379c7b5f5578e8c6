using System.Globalization;

namespace HarmonyDB.Collections.Tests;

/// <summary>
/// Follows the commits of an ordered queue, and notes the breaches of its rules. It takes the order from the commits,
/// and the keys from the producers, so it trusts no stored key or sequence number.
/// </summary>
internal sealed class OrderModel
{
    // Claimers that contend choose at random among the first items.
    private const int MaxOvertakes = 3;

    private readonly WorkerWorld _world;
    private readonly CollectionKeys _keys;
    private readonly byte[] _effects = new CollectionKeys(CollectionKeys.Root, WorkerWorld.Effects.Name).Entries;
    private readonly HashSet<Work> _ended = [];

    public OrderModel(WorkerWorld world)
    {
        (_world, _keys) = (world, world.Queue.Store.Keys);
        world.Database.Keyspace.Committed += Follow;
    }

    internal enum State
    {
        Waiting,
        Unclaimed,
        Attempted,
        Dead,
    }

    /// <summary>What the seeds must reach for their checks to mean something.</summary>
    internal enum Case
    {
        AcknowledgedInBatch,
        AcknowledgedInTransaction,
        WaitingItemRemoved,
        AttemptedItemRemoved,
        DeadByFailure,
        DeadByLostClaim,
        Requeued,
        Discarded,
    }

    /// <summary>The items and dead letters, from the earliest.</summary>
    public List<Entry> Stored { get; } = [];

    /// <summary>The ids that a call is cancelling, replacing or discarding now.</summary>
    public List<string> Removing { get; } = [];

    public HashSet<(int Rule, string Text)> Breaches { get; } = [];

    /// <summary>What has happened to items while their key had others.</summary>
    public HashSet<Case> Cases { get; } = [];

    /// <summary>By how much latency and clocks may postpone an item.</summary>
    public TimeSpan Slack { get; init; }

    /// <summary>When an attempt was last begun, renewed or reported as failed.</summary>
    public TimeSpan LastClaim { get; private set; }

    public void Check(int rule, bool holds, string breach) => _ = holds || Breaches.Add((rule, breach));

    public bool WasStored(Work work) => _ended.Contains(work) || Find(work) is not null;

    /// <summary>The items that could have had their first attempt well before a time, and still wait for it.</summary>
    public IEnumerable<Entry> ReadyBefore(TimeSpan time) =>
        Stored.Where(entry => entry.State == State.Unclaimed && entry.Ready + Slack < time);

    private static int NumberIn(ReadOnlyMemory<byte> json) => int.Parse(json.Span, CultureInfo.InvariantCulture);

    private Entry? Find(Work work) => Stored.Find(entry => entry.Work == work);

    private bool HoldsKey(Entry entry) =>
        entry.Work.Key is not null && (entry.State != State.Dead || _world.Definition.DeadLettersHoldKeys);

    private Entry? FirstOf(string? key) => Stored.Find(entry => entry.Work.Key == key && HoldsKey(entry));

    private void Follow(List<WatchEvent> events)
    {
        Work[] effects =
        [
            .. events.Where(each => each.KeyValue.Key.Span.StartsWith(_effects))
                .Select(each => _world.Items[NumberIn(each.KeyValue.Value)]),
        ];
        foreach (Work work in effects)
        {
            bool isInTurn = Find(work) is { State: State.Attempted } entry && entry == (FirstOf(work.Key) ?? entry);
            Check(2, isInTurn, "a transaction acknowledged an item out of its turn");
        }

        // The numbers of one transaction's items rise in the order of its calls.
        Change[] changes = [.. events.SelectMany(ChangesOf).OfType<Change>().OrderBy(change => change.Number)];
        foreach (IGrouping<Work, Change> item in changes.GroupBy(change => _world.Items[change.Number]))
        {
            if (item.FirstOrDefault(change => change.IsPut) is { } put)
            {
                Store(item.Key, put);
            }
            else if (Find(item.Key) is { } entry)
            {
                End(entry, effects.Contains(item.Key));
            }
        }

        int rule = Array.Exists(changes, change => change.State == State.Dead) ? 3 : 1;
        foreach (string key in changes.Select(change => _world.Items[change.Number].Key).OfType<string>().Distinct())
        {
            Entry? first = FirstOf(key);
            bool hasTail = _world.Database.Keyspace.Under([.. _keys.Tails, .. KeyEncoding.Encode(key)]).Any();
            Check(rule, first?.State != State.Waiting, "an item waits although none is before it");
            Check(rule, first is not null || !hasTail, "an empty key has left a record");
        }
    }

    // A put removes an item too, if it replaces one with the same id and due time.
    private Change?[] ChangesOf(WatchEvent change) =>
    [
        change.Previous is { } previous ? ChangeOf(previous, isPut: false) : null,
        change.Type == WatchEventType.Put ? ChangeOf(change.KeyValue, isPut: true) : null,
    ];

    private Change? ChangeOf(KeyValue stored, bool isPut)
    {
        ReadOnlySpan<byte> key = stored.Key.Span;
        (bool isDue, bool isDead) = (key.StartsWith(_keys.Due), key.StartsWith(_keys.DeadLetters));
        if (!isDue && !isDead && !key.StartsWith(_keys.Waiting))
        {
            return null;
        }

        byte[] id = isDue ? QueueRecord.IdOf(_keys, stored) : isDead ? key[_keys.DeadLetters.Length..].ToArray() : [];
        var record = QueueRecord.Parse(_world.Definition.Name, id, stored.Value);
        State due = record.Attempts > 0 ? State.Attempted : State.Unclaimed;
        return new Change(NumberIn(record.Payload), isPut, isDue ? due : isDead ? State.Dead : State.Waiting, record);
    }

    private void Store(Work work, Change put)
    {
        Check(1, !_ended.Contains(work), "an item that had ended is back");
        Entry? known = Find(work);
        Entry entry = known ?? new Entry(work);
        if (known is null || (entry.State == State.Dead && !HoldsKey(entry)))
        {
            Stored.Remove(entry);
            Stored.Add(entry);
        }

        switch (entry.State, put.State)
        {
            case (_, State.Dead):
                entry.HasDied = true;
                bool isLost = put.Record.Error.Contains("had no outcome", StringComparison.Ordinal);
                Note(entry, isLost ? Case.DeadByLostClaim : Case.DeadByFailure);
                break;
            case (State.Dead, _):
                Note(entry, Case.Requeued);
                break;
            case (_, State.Attempted):
                LastClaim = _world.Now;
                CheckClaim(entry);
                break;
        }

        (entry.State, entry.Id) = (put.State, _world.Queue.Store.Stored.DecodeKey<string>(put.Record.Id));
        entry.Ready = work.Due > _world.Now ? work.Due : _world.Now;
        entry.Overtakers.Clear();
    }

    private void CheckClaim(Entry entry)
    {
        if (entry.Work.Key is not { } key || FirstOf(key) is not { } first)
        {
            return;
        }

        Check(first.HasDied ? 3 : 2, first == entry, "an item was delivered before an earlier one had ended");
        foreach (Entry passed in entry.State == State.Unclaimed ? ReadyBefore(entry.Ready) : [])
        {
            passed.Overtakers.Add(key);
            Check(4, passed.Overtakers.Count(each => each == key) <= MaxOvertakes, "one key starves another");
        }
    }

    private void End(Entry entry, bool hasEffect)
    {
        bool isDone = entry is { State: State.Attempted, Work.Succeeded: not null }
            && (hasEffect || entry.Work.Does != Does.AcknowledgeInTransaction);
        Check(1, isDone || Removing.Contains(entry.Id), "an item is lost");
        entry.Work.Cancelled = isDone ? null : _world.Now;
        Note(entry, entry.State switch
        {
            State.Attempted when isDone => hasEffect ? Case.AcknowledgedInTransaction : Case.AcknowledgedInBatch,
            State.Attempted => Case.AttemptedItemRemoved,
            State.Dead => Case.Discarded,
            _ => Case.WaitingItemRemoved,
        });
        Stored.Remove(entry);
        _ended.Add(entry.Work);
    }

    private void Note(Entry entry, Case reached)
    {
        if (Stored.Exists(other => other != entry && other.Work.Key == entry.Work.Key && HoldsKey(other)))
        {
            Cases.Add(reached);
        }
    }

    internal sealed class Entry(Work work)
    {
        public Work Work => work;

        public string Id { get; set; } = "";

        public State State { get; set; }

        public bool HasDied { get; set; }

        /// <summary>Since when it is due and in its state.</summary>
        public TimeSpan Ready { get; set; }

        /// <summary>The key of each item that was ready later, and claimed sooner.</summary>
        public List<string> Overtakers { get; } = [];
    }

    private sealed record Change(int Number, bool IsPut, State State, QueueRecord Record);
}
