using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>Verifies pages as the device has them, without bringing them into the page cache.</summary>
/// <remarks>For one thread at a time, which holds a read transaction that pins the pages.</remarks>
internal sealed unsafe class DevicePages(StoreFile file, bool retries = true)
{
    private readonly byte[] _page = GC.AllocateArray<byte>(file.PageSizeBytes, pinned: true);
    private readonly byte[] _runPage = new byte[file.PageSizeBytes];

    /// <summary>A verified node, valid until the next one is read.</summary>
    /// <exception cref="StoreDamagedException">It is corrupt.</exception>
    internal NodePage GetNode(ReadTransaction reader, ulong pageId, int level)
    {
        // The first is reported as corrupt there, and the second is not in the file yet.
        if (pageId >= reader.Snapshot.PageCount || reader.Snapshot.Mapping.Made(pageId) != null)
        {
            return reader.Pages.GetNode(pageId, level);
        }

        Read(pageId, _page);
        fixed (byte* page = _page)
        {
            var node = new NodePage(page, _page.Length);
            ThrowIfFaulty(pageId, PageHeader.FindFault(page, _page.Length, pageId) ?? node.FindFault());
            bool hasLevel = level == PageSource.AnyLevel || level == node.Level;
            ThrowIfFaulty(pageId, hasLevel ? null : $"it is not a node of level {level}");
            return node;
        }
    }

    /// <summary>Verifies a large value or a long key.</summary>
    /// <exception cref="StoreDamagedException">It is corrupt.</exception>
    internal void VerifyRun(OverflowReference reference, int valueBytes)
    {
        ulong pageId = reference.FirstPageId;
        Read(pageId, _runPage);
        fixed (byte* first = _runPage)
        {
            ThrowIfFaulty(pageId, OverflowRun.FindMismatch(first, reference, valueBytes));
        }

        try
        {
            var run = new BackupRun(pageId, reference.Transaction, valueBytes);
            while (!run.Append(_runPage))
            {
                Read(++pageId, _runPage);
            }
        }
        catch (InvalidDataException)
        {
            ThrowIfFaulty(reference.FirstPageId, "a checksum of the overflow run does not match");
        }
    }

    /// <summary>Whether the device can read a page, whatever it holds.</summary>
    internal bool IsReadable(ulong pageId) => file.TryReadFromDevice(pageId, _page, retries);

    /// <summary>Whether a page, or the run that it begins, matches its own checksums.</summary>
    internal bool IsIntact(ulong pageId)
    {
        try
        {
            Read(pageId, _page);
            fixed (byte* page = _page)
            {
                if (PageHeader.Kind(page) != (ushort)PageType.Overflow || PageHeader.Tail(page) > int.MaxValue)
                {
                    return PageHeader.FindFault(page, _page.Length, pageId) is null;
                }

                VerifyRun(new OverflowReference(pageId, PageHeader.Transaction(page)), (int)PageHeader.Tail(page));
                return true;
            }
        }
        catch (StoreDamagedException)
        {
            return false;
        }
    }

    private void Read(ulong pageId, byte[] page) => ThrowIfFaulty(
        pageId, file.TryReadFromDevice(pageId, page, retries) ? null : StoreDamagedException.UnreadableReason);

    private void ThrowIfFaulty(ulong pageId, string? fault)
    {
        if (fault is not null)
        {
            throw file.Damaged(pageId, fault);
        }
    }
}
