namespace HarmonyDB.Storage.Log;

/// <summary>Settings of a <see cref="SegmentedLog"/>.</summary>
internal sealed record LogOptions
{
    private const int SegmentBytesMinimum = 2 * SegmentHeader.Bytes;
    private const int BytesMaximum = 1 << 30;

    /// <summary>
    /// Identity of the owner, part of every checksum: files of another member are rejected rather than read. Any value;
    /// the same at every opening.
    /// </summary>
    public required UInt128 OwnerId { get; init; }

    /// <summary>
    /// Size a segment file is allocated with, in bytes (8 KiB to 1 GiB, 64 MiB by default). A batch that is larger gets
    /// a segment of its own size.
    /// </summary>
    public int SegmentBytes { get; init; } = 64 << 20;

    /// <summary>
    /// Largest payload of an entry, in bytes (1 to 1 GiB, 32 MiB by default). Larger ones are rejected, and no file can
    /// ask for a larger buffer.
    /// </summary>
    public int MaximumEntryBytes { get; init; } = 32 << 20;

    /// <summary>
    /// Called after each segment while the log is opened, with the bytes verified and the total. May be null.
    /// </summary>
    public Action<long, long>? Progress { get; init; }

    /// <summary>
    /// If set, corruption among committed entries is no error: the log begins after it. Entries up to this index count
    /// as committed, besides those that the log says are.
    /// </summary>
    internal ulong? SkipsDamageThrough { get; init; }

    internal uint MaximumBodyBytes => (uint)(MaximumEntryBytes + LogRecord.EntryBodyBytes);

    internal static void ValidateSegmentBytes(int bytes, string name)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, SegmentBytesMinimum, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes, BytesMaximum, name);
    }

    internal void Validate()
    {
        ValidateSegmentBytes(SegmentBytes, nameof(SegmentBytes));
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(MaximumEntryBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaximumEntryBytes, BytesMaximum);
    }
}
