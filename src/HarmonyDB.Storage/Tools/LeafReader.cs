using System.Buffers.Binary;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>Reads the intact leaves of a store file or a backup, whether they are in use or free.</summary>
/// <remarks>For one thread. It takes no lock and maps nothing, so a node may write the file meanwhile.</remarks>
internal sealed class LeafReader
{
    private const int BackupPageSizeOffset = 12;

    private readonly IDiskFile _file;
    private readonly byte[] _page;
    private readonly long _origin;

    private LeafReader(IDiskFile file, int pageBytes, bool isBackup)
    {
        _file = file;
        _page = new byte[pageBytes];
        _origin = isBackup ? BackupFormat.HeaderBytes - ((long)PageHeader.FirstPageId * pageBytes) : 0;
        PageCount = (file.LengthBytes - _origin) / pageBytes;
    }

    public int PageBytes => _page.Length;

    public long PageCount { get; }

    /// <summary>Null if the file has no pages of a store. The caller keeps the file open.</summary>
    public static LeafReader? Of(IDiskFile file)
    {
        Span<byte> header = stackalloc byte[BackupFormat.HeaderBytes];
        bool isBackup = file.Read(0, header) == header.Length && header.StartsWith(BackupFormat.Magic);
        int pageBytes = isBackup
            ? BinaryPrimitives.ReadInt32LittleEndian(header[BackupPageSizeOffset..])
            : SalvageSource.FindPageSize(file);
        return pageBytes is >= StoreLimits.PageBytesMinimum and <= StoreLimits.PageBytesMaximum
            ? new LeafReader(file, pageBytes, isBackup)
            : null;
    }

    /// <summary>The records of a page in key order; none unless it is an intact leaf.</summary>
    public unsafe List<LeafRecord> Read(long pageId)
    {
        List<LeafRecord> records = [];
        if (pageId < (long)PageHeader.FirstPageId || _file.Read(OffsetOf(pageId), _page) < PageBytes)
        {
            return records;
        }

        fixed (byte* page = _page)
        {
            var leaf = new NodePage(page, PageBytes);
            bool isIntact = PageHeader.Kind(page) == PageHeader.NodeKind(0)
                && PageHeader.FindFault(page, PageBytes, (ulong)pageId) is null
                && leaf.FindFault() is null;
            for (int i = 0; isIntact && i < leaf.Count; i++)
            {
                if (leaf.TryGetInlineValue(i, out ReadOnlySpan<byte> value))
                {
                    records.Add(new LeafRecord(leaf.StoredKeyToArray(i), value.ToArray(), 0, value.Length));
                }
                else if (leaf.TryGetOverflow(i, out OverflowReference run, out int length))
                {
                    long offset = OffsetOf((long)run.FirstPageId) + OverflowRun.ValueOffset(length);
                    records.Add(new LeafRecord(leaf.StoredKeyToArray(i), null, offset, length));
                }
            }
        }

        return records;
    }

    /// <summary>A record's value. One in an overflow run is not verified: its pages may have been reused.</summary>
    public byte[] ValueOf(LeafRecord record)
    {
        if (record.Inline is { } inline)
        {
            return inline;
        }

        byte[] value = new byte[record.Length];
        _file.Read(record.Offset, value);
        return value;
    }

    private long OffsetOf(long pageId) => _origin + (pageId * PageBytes);
}

/// <summary>A record that <see cref="LeafReader"/> has found.</summary>
/// <param name="Key">The key; of a long one, its stub.</param>
/// <param name="Inline">The value, unless it is in an overflow run.</param>
/// <param name="Offset">Where in the file the value of an overflow run begins.</param>
/// <param name="Length">The length of the value.</param>
internal readonly record struct LeafRecord(byte[] Key, byte[]? Inline, long Offset, int Length);
