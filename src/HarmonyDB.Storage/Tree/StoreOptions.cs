using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tree;

/// <summary>How to open a store.</summary>
public sealed class StoreOptions
{
    /// <summary>
    /// The disk the file lives on; a <see cref="SystemDisk"/> of its own unless set. Share one object among the files
    /// of a data directory.
    /// </summary>
    internal Disk Disk { get; init; } = new SystemDisk();

    /// <summary>
    /// Page size in bytes of a store that is created: a power of two from 4,096 (the default) to 65,536. An existing
    /// store keeps its own.
    /// </summary>
    public int PageSizeBytes { get; init; } = StoreLimits.PageBytesMinimum;

    /// <summary>Most read transactions that can be open at once, from 1 to 65,536.</summary>
    public int MaximumReaders { get; init; } = 1024;

    /// <summary>
    /// Identity that a created store carries. <see cref="Guid.Empty"/> draws a random one. Opening an existing store
    /// does not compare it.
    /// </summary>
    internal Guid StoreId { get; init; }

    /// <summary>
    /// Opens an existing store read-only; write transactions are rejected. It takes no lock and sees only the state at
    /// opening. No process may have the store open for writing meanwhile, or that state's pages could be reused.
    /// </summary>
    public bool ReadOnly { get; init; }

    /// <summary>
    /// The caller holds <c>Disk.Lock(path + ".lock")</c> itself, because it opens one store after another under the
    /// same name; opening takes no lock then.
    /// </summary>
    internal bool IsLockedByCaller { get; init; }

    /// <summary>
    /// For tests: whether disposing the store checks all of it first, and throws if it finds a problem.
    /// </summary>
    internal bool ChecksOnDispose { get; init; }

    /// <summary>For tests: if false, every put descends, and every full leaf is rebuilt.</summary>
    internal bool UsesFastPaths { get; init; } = true;

    /// <summary>
    /// Longest the file may become, in bytes; no limit unless set. A commit that would make it longer fails with
    /// <see cref="StoreSizeLimitException"/>. A file that is longer already is not truncated. A store of fewer than 40
    /// pages may have no space for a single entry.
    /// </summary>
    public long MaximumBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Space in bytes that only transactions without a <see cref="TreeWriter.Put"/> may use, so that one can still
    /// delete when the disk, or <see cref="MaximumBytes"/>, is full. It is allocated with the first commit that writes,
    /// and a compaction leaves it. There is always enough to delete an entry, or a range, in a transaction of its own,
    /// once no reader keeps the space of what was deleted before; set more to delete scattered entries in larger
    /// transactions.
    /// </summary>
    internal long ReserveBytes { get; init; }

    /// <summary>
    /// Age from which a read transaction is ousted when a write transaction begins: its next use throws
    /// <see cref="ReaderOustedException"/>. Never, unless set.
    /// </summary>
    public TimeSpan MaximumReaderAge { get; init; } = TimeSpan.MaxValue;

    /// <summary>
    /// Space in bytes that read transactions may keep from being reused. Beyond it the oldest are ousted when a write
    /// transaction begins. No limit unless set.
    /// </summary>
    public long MaximumPinnedBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Memory in bytes for pages of deferred commits that are not written to the file yet; 256 MiB unless set. A commit
    /// that finds more writes them first, without flushing. With memory that is kept for the next pages it may be a
    /// quarter more; <see cref="MaxDirtyBytes"/> comes on top, and what readers may have seen before it was written.
    /// </summary>
    public long MaximumUnwrittenBytes { get; init; } = 256L << 20;

    /// <summary>
    /// Memory in bytes for the pages that the open write transaction has changed; 256 MiB unless set. A transaction
    /// that exceeds it writes them to free space in the file and continues, so its size is limited by the disk alone.
    /// Readers and recovery see nothing of them before the commit.
    /// </summary>
    public long MaxDirtyBytes { get; init; } = 256L << 20;

    /// <summary>
    /// Longest key in bytes that a transaction may write, from 1 to <see cref="StoreLimits.MaxKeyBytes"/>; 32 KiB
    /// unless set. Longer keys that the file has already can be read and deleted.
    /// <see cref="StoreLimits.MaxInlineKeyBytes"/> as the limit keeps a file in format 2.
    /// </summary>
    public int MaxKeyBytes { get; init; } = StoreLimits.DefaultMaxKeyBytes;

    /// <summary>
    /// How long read transactions trust a page after verifying its checksum, as of when they begin. The OS may evict
    /// the page meanwhile, and read it again from a disk that has corrupted it. Unless set, a page is trusted until the
    /// store is closed. Verifying 4 KiB takes about a microsecond. Writes and copies always verify.
    /// </summary>
    public TimeSpan ReverifyAfter { get; init; } = TimeSpan.MaxValue;

    /// <summary>The clock for that and for the age of readers; the system clock by default.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    internal void ThrowIfInvalid()
    {
        ArgumentNullException.ThrowIfNull(Disk);
        ArgumentOutOfRangeException.ThrowIfLessThan(PageSizeBytes, StoreLimits.PageBytesMinimum);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(PageSizeBytes, StoreLimits.PageBytesMaximum);
        ArgumentOutOfRangeException.ThrowIfNotEqual(int.PopCount(PageSizeBytes), 1, nameof(PageSizeBytes));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaximumReaders, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaximumReaders, 65536);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaximumBytes, StoreLimits.PageBytesMaximum);
        ArgumentOutOfRangeException.ThrowIfNegative(ReserveBytes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(ReserveBytes, MaximumBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaximumReaderAge, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(ReverifyAfter, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfNegative(MaximumPinnedBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(MaximumUnwrittenBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(MaxDirtyBytes);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxKeyBytes, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(MaxKeyBytes, StoreLimits.MaxKeyBytes);
        ArgumentNullException.ThrowIfNull(TimeProvider);
    }
}
