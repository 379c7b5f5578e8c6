namespace HarmonyDB.Collections.Tests;

/// <summary>The stored state of a queue, and the breaches of the workers' rules that its changes show.</summary>
internal sealed class SimulatedQueue(RetryPolicy retries)
{
    private byte _forms;

    /// <summary>The watch: the due time of an item that was put.</summary>
    public event Action<long>? ItemPut;

    public event Action? RosterPut;

    /// <summary>What an item does. It is the first byte of its payload, and the second numbers its form.</summary>
    public enum Kind
    {
        Sound,
        Slow,
        Failing,
        Fatal,
    }

    public RetryPolicy Retries => retries;

    public SortedDictionary<byte, Stored> Items { get; } = [];

    public List<QueueRecord> Dead { get; } = [];

    public List<(int Rule, string Text)> Breaches { get; } = [];

    /// <summary>The forms that were enqueued, and are neither acknowledged, cancelled nor dead.</summary>
    public HashSet<byte> Open { get; } = [];

    public int Requests { get; set; }

    public string[] Roster
    {
        get;
        set
        {
            field = value;
            RosterPut?.Invoke();
        }
    } = [];

    public static Kind KindOf(QueueRecord item) => (Kind)item.Payload.Span[0];

    public static byte FormOf(QueueRecord item) => item.Payload.Span[1];

    public void Check(int rule, bool holds, string breach) => Breaches.AddRange(holds ? [] : [(rule, breach)]);

    public void Enqueue(byte id, Kind kind, long due)
    {
        Cancel(id);
        Open.Add(++_forms);
        Put(new QueueRecord([id], due, 0, "", new[] { (byte)kind, _forms }));
    }

    public void Cancel(byte id)
    {
        if (Items.TryGetValue(id, out Stored? stored))
        {
            Remove(stored.Record);
        }
    }

    public void Put(QueueRecord record, Claim? claim = null)
    {
        Items[record.Id[0]] = new Stored(record, record.NewReceipt(claim));
        ItemPut?.Invoke(record.Due);
    }

    public bool Holds(Claim claim) =>
        Items.TryGetValue(claim.Record.Id[0], out Stored? stored) && claim.Matches(stored.Receipt);

    public void Remove(QueueRecord item)
    {
        Items.Remove(item.Id[0]);
        Check(1, Open.Remove(FormOf(item)), "an item ended twice");
    }

    public void Bury(QueueRecord item)
    {
        Remove(item);
        Dead.Add(item);
    }

    internal sealed record Stored(QueueRecord Record, byte[] Receipt);
}
