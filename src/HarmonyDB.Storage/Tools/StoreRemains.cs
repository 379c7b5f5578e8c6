using System.Buffers.Binary;
using System.Collections;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>
/// The readable records of one state of a damaged store. Unlike <see cref="StoreSalvage"/>, it mixes in no others.
/// </summary>
/// <remarks>For one thread. It keeps a bit for each page.</remarks>
internal sealed class StoreRemains(SalvageSource source, MetaPage? meta, CancellationToken token)
{
    private readonly BitArray _reached = new(checked((int)source.PageCount));

    /// <summary>Called with the share of the file's pages that were read.</summary>
    public Action<double>? Progress { get; init; }

    private long PagesRead { get; set; }

    /// <summary>The states of a file, newest first.</summary>
    public static MetaPage[] StatesOf(SalvageSource source, Disk disk)
    {
        MetaPage?[] metas = source.Meta is null ? [Mend(0), Mend(1)] : [source.Meta, source.OlderMeta];
        return [.. metas.OfType<MetaPage>().DistinctBy(state => state.TxId).OrderByDescending(state => state.TxId)];

        // Nothing else has the mark. At this length, the checksum identifies a single flipped bit.
        MetaPage? Mend(int slot)
        {
            using IDiskFile file = disk.Open(source.File.Path, DiskFileMode.ReadOnly);
            byte[] page = new byte[MetaPage.SizeBytes];
            SectorReader.TryRead(file, slot * source.PageSizeBytes, page, out _, out _);
            MetaPage? mended = null;
            for (int bit = 0; bit < 8 * page.Length && mended is null; bit++)
            {
                page[bit / 8] ^= (byte)(1 << (bit % 8));
                MetaPage.TryRead(page, slot, out mended);
                page[bit / 8] ^= (byte)(1 << (bit % 8));
            }

            return mended;
        }
    }

    /// <summary>The trees by name; null if their list is damaged. Without a meta page, it is searched.</summary>
    public List<(byte[] Name, TreeRecord Record)>? Trees()
    {
        ulong? root = meta?.Root ?? SalvageTrees.Find(source, null, token).States.FirstOrDefault()?.Root;
        bool isWhole = root is not null;
        var records = Read(root ?? 0, (_, _) => isWhole = false).ToList();
        return !isWhole || records.Exists(record => record.Value.Length != TreeRecord.SizeBytes) ? null
            : records.ConvertAll(record => (record.Key, new TreeRecord(
                BinaryPrimitives.ReadUInt64LittleEndian(record.Value),
                BinaryPrimitives.ReadInt64LittleEndian(record.Value.AsSpan(sizeof(ulong))))));
    }

    /// <summary>The records below a page, in key order.</summary>
    /// <param name="root">The page; 0 for none.</param>
    /// <param name="lose">Gets each unreadable range, and whether intact pages may lie below the damaged one.</param>
    public IEnumerable<(byte[] Key, byte[] Value)> Read(ulong root, Action<LostRange, bool> lose) =>
        root == 0 ? [] : Read(root, PageSource.AnyLevel, default, meta?.TxId ?? ulong.MaxValue, lose);

    /// <summary>
    /// The roots of the subtrees that damage has cut off: the space map has them, but no read has reached them.
    /// </summary>
    public List<ulong> Orphans()
    {
        List<ulong> nodes = [];
        if (meta is not null)
        {
            FindUnreached(meta.MapRoot, meta.MapTxId, byte.MaxValue, nodes);
        }

        nodes.RemoveAll(id => _reached[(int)id]);
        return nodes;
    }

    private unsafe void FindUnreached(ulong mapPage, ulong transaction, int parentLevel, List<ulong> nodes)
    {
        if (mapPage < PageHeader.FirstPageId || mapPage >= source.PageCount || !source.IsReadable(mapPage))
        {
            return;
        }

        byte* page = source.File.Mapping.Page(mapPage);
        int level = page[PageHeader.LevelOffset];
        if (PageHeader.FindFault(page, source.PageSizeBytes, mapPage) is not null || level >= parentLevel
            || page[PageHeader.TypeOffset] != (byte)PageType.SpaceMap || PageHeader.Transaction(page) != transaction)
        {
            return;
        }

        token.ThrowIfCancellationRequested();
        byte* body = page + PageHeader.SizeBytes;
        uint bits = 8 * (uint)(source.PageSizeBytes - PageHeader.SizeBytes);
        for (ulong* child = (ulong*)body; level > 0 && child < page + source.PageSizeBytes; child += 2)
        {
            FindUnreached(child[0], child[1], level, nodes);
        }

        for (int bit = 0; level == 0 && bit < bits; bit++)
        {
            ulong id = (PageHeader.Tail(page) * bits) + (uint)bit;
            if ((body[bit / 8] & (1 << (bit % 8))) != 0 && id < source.PageCount && source.IsNode(id)
                && source.TryGetNode(id, PageSource.AnyLevel, out NodePage node) && node.Transaction <= meta!.TxId)
            {
                nodes.AddRange(_reached[(int)id] ? [] : [id]);
                for (int i = 0; !node.IsLeaf && i < node.Count; i++)
                {
                    Reach(node.Child(i));
                }
            }
        }
    }

    private void Reach(ulong id)
    {
        if (id < source.PageCount)
        {
            _reached[(int)id] = true;
        }
    }

    private IEnumerable<(byte[] Key, byte[] Value)> Read(
        ulong id, int level, LostRange range, ulong parentTransaction, Action<LostRange, bool> lose)
    {
        token.ThrowIfCancellationRequested();
        Reach(id);
        if (++PagesRead % CheckProgress.Interval == 0)
        {
            Progress?.Invoke(Math.Min(1, (double)PagesRead / source.PageCount));
        }

        // After a lost write, the page can be a valid one of another tree.
        if (!source.TryGetNode(id, level, out NodePage node) || node.Transaction > parentTransaction
            || (node.Count > 1 && source.TryGetKey(node, 1, out byte[] inner, out _)
                && !SalvageWalk.Contains([range], inner)))
        {
            lose(range, level != 0);
            yield break;
        }

        for (int i = 0; node.IsLeaf && i < node.Count; i++)
        {
            if (!source.TryGetKey(node, i, out byte[] key, out byte[]? behind))
            {
                lose(new LostRange(key, behind), false);
            }
            else if (ValueOf(node, i) is { } value)
            {
                yield return (key, value);
            }
            else
            {
                lose(new LostRange(key, [.. key, 0]), false);
            }
        }

        byte[]? from = range.From;
        for (int i = 0; !node.IsLeaf && i < node.Count; i++)
        {
            (byte[]? next, byte[]? to) = (null, range.To);
            if (i + 1 < node.Count)
            {
                source.TryGetKey(node, i + 1, out next, out to);
            }

            source.Pages.ReadAheadAt(node, i);
            foreach (var record in Read(node.Child(i), node.Level - 1, new(from, to), node.Transaction, lose))
            {
                yield return record;
            }

            from = next;
        }
    }

    private byte[]? ValueOf(NodePage leaf, int index)
    {
        try
        {
            return source.Pages.GetValue(leaf, index).ToArray();
        }
        catch (StoreDamagedException)
        {
            return null;
        }
    }
}
