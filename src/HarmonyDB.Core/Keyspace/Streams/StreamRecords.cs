namespace HarmonyDB.Keyspace;

/// <summary>A journal's counters. Events and snapshots count until their space is free.</summary>
internal sealed class JournalRecord
{
    private const int MinNumbers = 7;
    private const int NumbersThroughDeferral = 13;
    private const int MaxNumbers = 15;

    /// <summary>The position of the last event.</summary>
    public long Position { get; set; }

    /// <summary>The last number that a stream or an upload was given.</summary>
    public long Number { get; set; }

    public long Streams { get; set; }

    public long Events { get; set; }

    public long EventBytes { get; set; }

    public long Snapshots { get; set; }

    public long SnapshotBytes { get; set; }

    /// <summary>Appends get positions above this one. Only an import sets it, from cluster version 3 on.</summary>
    public long Reserved { get; set; }

    /// <summary>The highest position that a reader can have saved.</summary>
    public long End => Math.Max(Position, Reserved);

    /// <summary>How far its index is in the trees; null while all of it is, as before cluster version 3.</summary>
    public Deferral? Deferral { get; set; }

    /// <summary>How many deletes of events and purges it has had since cluster version 10.</summary>
    public long Deletions { get; set; }

    /// <summary>That count after its last purge.</summary>
    public long LastPurge { get; set; }

    /// <summary>The stored form: these as varints. Those that later versions added are left out if unused.</summary>
    public long[] Numbers => Deletions == 0
        ? NumbersOfVersion3(hasReserved: Reserved != 0)
        : [.. NumbersOfVersion3(hasReserved: true), Deletions, LastPurge];

    public static JournalRecord Read(ReadOnlySpan<byte> stored)
    {
        Span<long> numbers = stackalloc long[MaxNumbers];
        int count = 0;
        while (count < MaxNumbers && (count < MinNumbers || !stored.IsEmpty))
        {
            numbers[count++] = (long)Varint.Read(ref stored);
        }

        bool hasDeferral = count >= NumbersThroughDeferral;
        ReadOnlySpan<long> deletions = numbers[(hasDeferral ? NumbersThroughDeferral : MinNumbers + 1)..];
        return new()
        {
            Position = numbers[0],
            Number = numbers[1],
            Streams = numbers[2],
            Events = numbers[3],
            EventBytes = numbers[4],
            Snapshots = numbers[5],
            SnapshotBytes = numbers[6],
            Reserved = numbers[7],
            Deferral = !hasDeferral ? null : new Deferral
            {
                IndexedThrough = numbers[8],
                MergingThrough = numbers[9],
                MergedStream = numbers[10],
                MergedSequence = numbers[11],
                OpenWeight = numbers[12],
            },
            Deletions = deletions[0],
            LastPurge = deletions[1],
        };
    }

    private long[] NumbersOfVersion3(bool hasReserved) => Deferral is { } part
        ? [Position, Number, Streams, Events, EventBytes, Snapshots, SnapshotBytes, Reserved,
            part.IndexedThrough, part.MergingThrough, part.MergedStream, part.MergedSequence, part.OpenWeight]
        : hasReserved
            ? [Position, Number, Streams, Events, EventBytes, Snapshots, SnapshotBytes, Reserved]
            : [Position, Number, Streams, Events, EventBytes, Snapshots, SnapshotBytes];
}

/// <summary>How far the records and the index of a journal's streams lag behind its events.</summary>
internal sealed class Deferral
{
    /// <summary>The trees reflect all events up to this position.</summary>
    public long IndexedThrough { get; set; }

    /// <summary>The last position of the span that is being merged. The open span follows it.</summary>
    public long MergingThrough { get; set; }

    /// <summary>The stream of the entry that was merged last; 0 before the first.</summary>
    public long MergedStream { get; set; }

    /// <summary>The sequence number of that entry.</summary>
    public long MergedSequence { get; set; }

    /// <summary>The weight of the events in the open span.</summary>
    public long OpenWeight { get; set; }

    public bool IsMerging => IndexedThrough < MergingThrough;
}

/// <summary>
/// A stream. Its record has the two sequence numbers as varints, then <see cref="PositionMark"/> and the position if it
/// has one, then <see cref="RepairMark"/> and its fence if it has one, then <see cref="DropMark"/> and two numbers if
/// it has lost a snapshot, then <see cref="DeletionMark"/> and <see cref="LastDeletion"/> if it has that, and then its
/// name. A later mark needs the earlier ones.
/// </summary>
/// <param name="Number">
/// Stands for it in keys; 0 for a stream that does not exist. Never used again after a purge.
/// </param>
/// <param name="Highest">The highest sequence number that it has used.</param>
/// <param name="DeletedThrough">Events up to this number are hidden, whether or not their space is free yet.</param>
internal readonly record struct StreamRecord(long Number, long Highest, long DeletedThrough)
{
    /// <summary>As a varint it begins with the byte 0xFF, which no name in UTF-8 does.</summary>
    public const long PositionMark = 0xFF;

    /// <summary>As a varint it begins with the byte 0xFE, which no name in UTF-8 does.</summary>
    public const long RepairMark = 0xFE;

    /// <summary>As a varint it begins with the byte 0xFD, which no name in UTF-8 does.</summary>
    public const long DropMark = 0xFD;

    /// <summary>As a varint it begins with the byte 0xFC, which no name in UTF-8 does.</summary>
    public const long DeletionMark = 0xFC;

    /// <summary>The most numbers in a record.</summary>
    public const int MaxNumbers = 11;

    /// <summary>The position of its newest event or fence; 0 if it has had none since cluster version 3.</summary>
    public long Position { get; init; }

    /// <summary>The position that its last repair took to fence its writers; 0 for none.</summary>
    public long RepairedAt { get; init; }

    /// <summary>How often an operator has deleted its newest snapshot (<see cref="SnapshotDeleter"/>).</summary>
    public long SnapshotDrops { get; init; }

    /// <summary>The highest sequence number among those snapshots.</summary>
    public long DroppedSnapshot { get; init; }

    /// <summary><see cref="JournalRecord.Deletions"/> after the last delete of its events; 0 for none.</summary>
    public long LastDeletion { get; init; }

    /// <summary>Finds a stream by its name.</summary>
    public static StreamRecord Find(TreeView names, TreeView streams, in StreamKey journal, ReadOnlySpan<byte> name) =>
        names.TryGet(journal.With(name, stackalloc byte[StreamKey.MaxNameKeyBytes]), out ReadOnlySpan<byte> stored)
            ? Find(streams, journal, (long)Varint.Read(ref stored), out _)
            : default;

    /// <summary>Finds a stream by its number.</summary>
    public static StreamRecord Find(
        TreeView streams, scoped in StreamKey journal, long number, out ReadOnlySpan<byte> name)
    {
        StreamKey key = journal.With(number);
        if (!streams.TryGet(key.Span, out name))
        {
            return default;
        }

        var stream = new StreamRecord(number, (long)Varint.Read(ref name), (long)Varint.Read(ref name));
        if (name is not [(byte)PositionMark, ..])
        {
            return stream;
        }

        Varint.Read(ref name);
        stream = stream with { Position = (long)Varint.Read(ref name) };
        if (name is not [(byte)RepairMark, ..])
        {
            return stream;
        }

        Varint.Read(ref name);
        stream = stream with { RepairedAt = (long)Varint.Read(ref name) };
        if (name is not [(byte)DropMark, ..])
        {
            return stream;
        }

        Varint.Read(ref name);
        stream = stream with
        {
            SnapshotDrops = (long)Varint.Read(ref name),
            DroppedSnapshot = (long)Varint.Read(ref name),
        };
        if (name is not [(byte)DeletionMark, ..])
        {
            return stream;
        }

        Varint.Read(ref name);
        return stream with { LastDeletion = (long)Varint.Read(ref name) };
    }

    /// <summary>The numbers of its record, in a buffer of <see cref="MaxNumbers"/>.</summary>
    public ReadOnlySpan<long> Numbers(Span<long> buffer)
    {
        ((ReadOnlySpan<long>)[Highest, DeletedThrough, PositionMark, Position, RepairMark, RepairedAt]).CopyTo(buffer);
        if (SnapshotDrops != 0 || LastDeletion != 0)
        {
            ((ReadOnlySpan<long>)[DropMark, SnapshotDrops, DroppedSnapshot, DeletionMark, LastDeletion])
                .CopyTo(buffer[6..]);
            return LastDeletion == 0 ? buffer[..9] : buffer;
        }

        if (Position == 0)
        {
            return buffer[..2];
        }

        return RepairedAt == 0 ? buffer[..4] : buffer[..6];
    }

    /// <summary>The count of deletions at which it last lost events; for one that is gone, an upper bound.</summary>
    public long LastLossIn(JournalRecord journal) => Number == 0 ? journal.LastPurge : LastDeletion;

    /// <summary>Whether it has the history that a writer has seen. No position is given out twice.</summary>
    public bool IsAt(Messages.ExpectedVersion expected) =>
        IsAt(new Client.StreamVersion(expected.Highest, expected.HasPosition ? expected.Position : null));

    /// <inheritdoc cref="IsAt(Messages.ExpectedVersion)"/>
    public bool IsAt(Client.StreamVersion expected) =>
        Highest == expected.HighestSequenceNumber && (Position == 0 || Position == (expected.Position ?? Position));
}

/// <summary>An upload that is open. Stored as varints.</summary>
/// <param name="Number">Stands for it in the keys of its chunks.</param>
/// <param name="Chunks">How many chunks have arrived.</param>
/// <param name="End">One more than the highest index among them.</param>
/// <param name="Bytes">Their size.</param>
internal readonly record struct UploadRecord(long Number, long Chunks, long End, long Bytes)
{
    public static UploadRecord Read(ReadOnlySpan<byte> stored) => new(
        (long)Varint.Read(ref stored),
        (long)Varint.Read(ref stored),
        (long)Varint.Read(ref stored),
        (long)Varint.Read(ref stored));
}

/// <summary>A snapshot of a stream. Its record has these as varints, and then the end of its content.</summary>
/// <param name="Timestamp">As its writer gave it.</param>
/// <param name="Bytes">The size of its content.</param>
/// <param name="Upload">The number of the upload whose chunks begin its content; 0 for none.</param>
internal readonly record struct SnapshotRecord(long Timestamp, long Bytes, long Upload)
{
    /// <summary>Reads the record, and leaves the end of the content in <paramref name="stored"/>.</summary>
    public static SnapshotRecord Read(ref ReadOnlySpan<byte> stored) =>
        new((long)Varint.Read(ref stored), (long)Varint.Read(ref stored), (long)Varint.Read(ref stored));
}
