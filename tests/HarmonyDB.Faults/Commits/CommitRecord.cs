namespace HarmonyDB.Faults.Commits;

/// <summary>How a transaction reads.</summary>
internal enum ReadKind
{
    /// <summary>The events of a stream.</summary>
    Stream,

    /// <summary>The highest sequence number of a stream.</summary>
    Highest,

    /// <summary>The events with a tag.</summary>
    Tag,

    /// <summary>An entry, which counts the transactions that have written it.</summary>
    Key,
}

/// <summary>A read of a numbered stream, tag or entry. Each gives a count that only rises.</summary>
internal readonly record struct CountingRead(ReadKind Kind, int Target);

/// <summary>One event in a stream and with a tag, and perhaps the increase of an entry.</summary>
internal sealed record CommitWrite(int Stream, int Tag, int? Key)
{
    /// <summary>Whether it raises the count that a read gives.</summary>
    public bool Raises(CountingRead read) => read.Target == read.Kind switch
    {
        ReadKind.Tag => Tag,
        ReadKind.Key => Key,
        _ => Stream,
    };
}

/// <summary>A transaction as its caller saw it.</summary>
/// <param name="Id">The content of its event.</param>
/// <param name="Reads">Its reads, in order.</param>
/// <param name="Write">Null if it only reads.</param>
/// <param name="Start">The timestamp before the call.</param>
internal sealed record CommitRecord(long Id, CountingRead[] Reads, CommitWrite? Write, long Start)
{
    /// <summary>What the reads of its last attempt have given.</summary>
    public long[] Results { get; init; } = new long[Reads.Length];

    /// <summary>The timestamp after the call.</summary>
    public long End { get; init; }

    /// <summary>Null if its outcome is unknown.</summary>
    public bool? Succeeded { get; init; } = true;

    public override string ToString() => $"transaction {Id} ({string.Join(
        ", ", Reads.Zip(Results, (read, result) => $"{read.Kind} {read.Target} = {result}"))})";
}
