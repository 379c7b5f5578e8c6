namespace HarmonyDB.Storage.Tree;

/// <summary>Writes pages from memory, where they were made, to their places in the file.</summary>
internal static unsafe class PageWriter
{
    /// <summary>
    /// Most bytes in one write. The page cache keeps what one call wrote as one piece, and a later write of a single
    /// page into a large piece costs several times as much.
    /// </summary>
    private const int CoalescedBytesMaximum = 16 << 10;

    /// <summary>How many pages are sampled to find the old ones.</summary>
    private const int SampleCount = 256;

    private const int OldestPart = 8;

    /// <summary>Seals and writes pages, neighbours together. Nothing durable points to them yet.</summary>
    /// <param name="file">The file.</param>
    /// <param name="mapping">Where the pages are.</param>
    /// <param name="pageIds">The pages, ascending.</param>
    internal static void Write(StoreFile file, Mapping mapping, ReadOnlySpan<ulong> pageIds)
    {
        int pagesMaximum = CoalescedBytesMaximum / file.PageSizeBytes;
        Span<byte> together = stackalloc byte[CoalescedBytesMaximum];
        for (int from = 0; from < pageIds.Length;)
        {
            ulong first = pageIds[from];
            int count = 1;
            while (from + count < pageIds.Length && count < pagesMaximum
                && pageIds[from + count] == first + (ulong)count)
            {
                count++;
            }

            file.Write((long)first * file.PageSizeBytes, count == 1
                ? Seal(file, mapping, first)
                : Gather(file, mapping, first, together[..(count * file.PageSizeBytes)]));
            from += count;
        }
    }

    /// <summary>Takes those that were not changed for longest: about an eighth, never none.</summary>
    /// <param name="mapping">Where the pages are.</param>
    /// <param name="pageIds">The pages, ascending. Those that are taken are moved to its front.</param>
    /// <returns>The pages taken, ascending.</returns>
    internal static ReadOnlySpan<ulong> TakeOldest(Mapping mapping, Span<ulong> pageIds)
    {
        Span<ulong> sample = stackalloc ulong[SampleCount];
        sample = sample[..Math.Min(SampleCount, pageIds.Length)];
        for (int i = 0; i < sample.Length; i++)
        {
            sample[i] = PageHeader.Transaction(mapping.Node(pageIds[(int)((long)i * pageIds.Length / sample.Length)]));
        }

        sample.Sort();
        int taken = 0;
        foreach (ulong pageId in pageIds)
        {
            if (PageHeader.Transaction(mapping.Node(pageId)) <= sample[sample.Length / OldestPart])
            {
                pageIds[taken++] = pageId;
            }
        }

        return pageIds[..taken];
    }

    /// <summary>The list of written pages for a meta page.</summary>
    internal static List<WrittenPage> List(Mapping mapping, ReadOnlySpan<ulong> pageIds)
    {
        var written = new List<WrittenPage>(pageIds.Length);
        foreach (ulong pageId in pageIds)
        {
            written.Add(new WrittenPage(pageId, PageHeader.Checksum(mapping.Node(pageId))));
        }

        return written;
    }

    private static ReadOnlySpan<byte> Seal(StoreFile file, Mapping mapping, ulong pageId)
    {
        byte* page = mapping.Made(pageId);
        PageHeader.Seal(page, file.PageSizeBytes);
        return new ReadOnlySpan<byte>(page, file.PageSizeBytes);
    }

    // Neighbours in the file are not neighbours in memory.
    private static ReadOnlySpan<byte> Gather(StoreFile file, Mapping mapping, ulong first, Span<byte> together)
    {
        for (int offset = 0; offset < together.Length; offset += file.PageSizeBytes)
        {
            Seal(file, mapping, first++).CopyTo(together[offset..]);
        }

        return together;
    }
}
