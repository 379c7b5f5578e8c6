using HarmonyDB.Keyspace;
using static HarmonyDB.DataFolder.TreeLoss;

namespace HarmonyDB.DataFolder;

/// <summary>
/// A row in the table of all trees: what the loss of its records means, and what they look like, since a page does not
/// say which tree it belongs to.
/// </summary>
/// <param name="Tree">The tree.</param>
/// <param name="Loss">What follows if it has holes.</param>
/// <param name="Key">Holds for each of its keys.</param>
/// <param name="Value">Holds for each key with its whole value. It may throw instead of returning false.</param>
internal sealed record TreeShape(
    DraftTree Tree, TreeLoss Loss, Func<byte[], bool> Key, Func<byte[], byte[], bool> Value)
{
    /// <summary>Holds for its usual records as they are stored, and sets it apart from the trees after it.</summary>
    public Func<byte[], byte[], bool> Hint { get; init; } = (_, _) => true;

    /// <summary>All trees of a keyspace, the most distinctive first. A store with another tree is rejected.</summary>
    public static TreeShape[] Of(DraftStore draft) =>
    [
        new(draft.System, Traced, _ => true, (_, _) => true)
        {
            Hint = (key, value) => key.SequenceEqual(KeyspaceLayout.StateKey)
                || key.SequenceEqual(KeyspaceLayout.ConfigurationKey) || key.SequenceEqual("archive"u8)
                || (key.StartsWith("restore-"u8) && Varints(value) == 1)
                || (key.StartsWith("deleted"u8) && Varints(value) is 1 or 3),
        },
        new(draft.Auth, Traced, _ => true, (key, value) => AuthState.Parse(key, value) is not null),
        new(draft.History, Traced, key => key.Length == HistoryKey.Bytes, (key, value) =>
            EventRecord.Read(HistoryKey.Read(key), value) is { IsDelete: true } or { Record.Version: > 0 })
        {
            Hint = (key, _) => key[0] == 0,
        },
        new(draft.Leases, Traced, IsId, (_, value) => LeaseRecord.Read(value).TimeToLive > 0),
        new(draft.Sessions, Traced, IsId, (_, value) => SessionRecord.Read(value).LastUsed > 0),
        new(draft.Results, Traced, key => key.Length == 16, (_, value) => CachedResults.CountOf(value) > 0)
        {
            Hint = (key, _) => key[0] == 0 && key.AsSpan(8) is [0, 0, 0, ..],
        },
        new(draft[StreamTree.Journals], Positions, Numbers(0), (_, value) =>
            Varints(value) is 7 or 8 or 10 or 13 or 15),
        new(draft[StreamTree.Garbage], Derived, Numbers(1), (_, value) => Varints(value) is 0 or 1),
        new(draft[StreamTree.Tags], Derived, Numbers(2), (_, value) => value is []),
        new(draft[StreamTree.Index], Derived, Numbers(2), (_, value) => Varints(value) == 1),
        new(draft[StreamTree.Repairs], Repairs, Numbers(1), (_, value) => IsRepair(EventRepairRecords.Read(value))),
        new(draft[StreamTree.Rules], Rules, HasJournal, (key, value) => IsRule(key, RuleRecords.Decode(value))),
        new(draft[StreamTree.Events], Traced, Numbers(1), (_, value) => IsEvent(value)),
        new(draft[StreamTree.Uploads], Uploads, Numbers(1), (_, value) => Varints(value) == 4)
        {
            Hint = (_, value) => UploadRecord.Read(value).Chunks > 0,
        },
        new(draft[StreamTree.Streams], Traced, Numbers(1), (_, value) => Varints(value) is < 0 or > 2),
        new(draft[StreamTree.Snapshots], Traced, Numbers(2), (_, value) => IsSnapshot(value))
        {
            Hint = (key, value) => ValueStub.IsStub(value)
                || StreamSalvage.Parse(key).Second > 0 || IsSnapshot(value, mayHaveChunks: false),
        },
        new(draft[StreamTree.Holds], Derived, Numbers(2), (key, value) => StreamSalvage.Parse(key).Second == 0
            ? HoldRecord.Decode(value).Events > 0
            : Varints(value) == 2),
        new(draft[StreamTree.Chunks], Traced, Numbers(2), (_, _) => true),
        new(draft.Alarms, Alarms, key => key.Length == AlarmSet.KeyBytes, (_, value) => value.Length == 1)
        {
            Hint = (key, _) => key[^1] <= 2,
        },
        new(draft[StreamTree.Names], Traced, key => HasJournal(key), (_, value) => Varints(value) == 1),
        new(draft.LeaseKeys, Derived, key => key.Length > sizeof(long), (_, value) => value is []),
        new(draft.Deleted, Traced, _ => true, (_, value) => Predecessor.ReadDelete(value).Exists)
        {
            Hint = (_, value) => draft.History.Has(value.AsSpan(0, HistoryKey.Bytes))
                || (value[HistoryKey.Bytes] > 0 && SkipPointers.PassOver(value.AsSpan(HistoryKey.Bytes)).IsEmpty),
        },
        new(draft.Latest, Traced, key => key.Length <= KeyspaceLayout.KeyBytesMax, (_, value) => IsVersion(value)),
    ];

    /// <summary>Whether a stored record is valid, with all its fragments.</summary>
    public bool IsValid(byte[] key, byte[] stored) => Holds(() => Key(key) && Value(key, Tree.Whole(stored)));

    /// <summary>Whether a stored record looks like one of this tree.</summary>
    public bool Resembles(byte[] key, byte[] stored) => Holds(() =>
        Key(key) && (ValueStub.IsStub(stored) ? Tree.IsStub(stored) : Value(key, stored)) && Hint(key, stored));

    private static bool Holds(Func<bool> test)
    {
        try
        {
            return test();
        }
        catch (Exception e) when (e is KeyspaceCorruptException or OverflowException)
        {
            return false;
        }
    }

    private static bool IsId(byte[] key) => key.Length == sizeof(long);

    private static bool HasJournal(byte[] key) => key[0] <= StreamLayout.MaxJournalBytes && key[0] < key.Length;

    private static Func<byte[], bool> Numbers(int count) => key =>
    {
        (int at, int found) = (1 + key[0], 0);
        for (; at < key.Length && key[at] <= sizeof(long); at += 1 + key[at])
        {
            found++;
        }

        return HasJournal(key) && at == key.Length && found == count;
    };

    // How many it consists of; -1 if the last one is cut off.
    private static int Varints(byte[] value) => value is [.., >= 0x80] ? -1 : value.Count(part => part < 0x80);

    private static bool IsVersion(ReadOnlySpan<byte> value) =>
        SkipPointers.Read(ref value).OldestAfter(KeyRecord.Read(value).ModifiedAt, revision: 0).Revision > 0;

    private static bool IsEvent(ReadOnlySpan<byte> value) =>
        Varint.Read(ref value) > 0 && EventCodec.IsValidRun(new EventCodec(ref value).Encoded, 1, long.MaxValue)
        && (value.IsEmpty || value.SequenceEqual(SkipMark.AfterEvent));

    private static bool IsRepair(Messages.RepairEntry entry) =>
        entry is { Time: > 0, Reason.Length: > 0 } && entry.Position <= entry.LastPosition;

    private static bool IsRule(byte[] key, Messages.RuleEntry entry) =>
        entry.Version > 0 && System.Text.Ascii.Equals(key.AsSpan(1 + key[0]), entry.Name);

    private static bool IsSnapshot(ReadOnlySpan<byte> value, bool mayHaveChunks = true) =>
        SnapshotRecord.Read(ref value) is var snapshot
        && (snapshot.Upload == 0 ? snapshot.Bytes == value.Length : mayHaveChunks && snapshot.Bytes >= value.Length);
}
