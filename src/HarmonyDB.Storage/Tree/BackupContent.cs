namespace HarmonyDB.Storage.Tree;

/// <summary>A backup that was verified without being restored, and where its trees are in the stream.</summary>
internal sealed class BackupContent
{
    private readonly int _pageSizeBytes;
    private readonly IReadOnlyList<BackupTree> _trees;

    private BackupContent(BackupReader reader)
    {
        Summary = reader.Summarize();
        _pageSizeBytes = reader.PageSizeBytes;
        _trees = reader.Trees;
    }

    /// <summary>What the backup holds.</summary>
    public BackupSummary Summary { get; }

    /// <summary>Verifies a backup as a restore does, in bounded memory, and writes nothing.</summary>
    /// <param name="source">The backup, read up to its end and not beyond.</param>
    /// <param name="progress">Called with the number of pages read so far, now and then.</param>
    /// <param name="cancellationToken">Ends the work.</param>
    /// <exception cref="InvalidDataException">The stream is not a backup, or is truncated or corrupt.</exception>
    /// <exception cref="NotSupportedException">The backup has an unknown format version.</exception>
    public static BackupContent Verify(
        Stream source, IProgress<long>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        var reader = new BackupReader(takePage: null);
        reader.ReadToEnd(source, progress, cancellationToken);
        return new BackupContent(reader);
    }

    /// <summary>The number of entries in a tree; 0 if there is no such tree.</summary>
    public long CountOf(ReadOnlySpan<byte> tree) => Find(tree)?.Count ?? 0;

    /// <summary>The entries of a tree in key order, except those with an overflow value or a long key.</summary>
    /// <param name="tree">The name of the tree.</param>
    /// <param name="read">Fills a buffer from an offset of the same backup. The offsets ascend with the names.</param>
    /// <exception cref="InvalidDataException">The backup has changed since it was verified.</exception>
    public unsafe IReadOnlyList<(byte[] Key, byte[] Value)> ReadSmallEntries(
        ReadOnlySpan<byte> tree, Action<long, byte[]> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        List<(byte[] Key, byte[] Value)> entries = [];
        byte[] buffer = new byte[_pageSizeBytes];
        BackupTree? found = Find(tree);
        for (ulong id = found?.FirstPage ?? 0; id <= found?.Root; id++)
        {
            read(BackupFormat.HeaderBytes + ((long)(id - PageHeader.FirstPageId) * _pageSizeBytes), buffer);
            fixed (byte* page = buffer)
            {
                if (PageHeader.Kind(page) == (ushort)PageType.Overflow
                    && PageHeader.Tail(page) <= StoreLimits.ValueBytesMaximum)
                {
                    id += (ulong)OverflowRun.PageCount((int)PageHeader.Tail(page), _pageSizeBytes) - 1;
                    continue;
                }

                var node = new NodePage(page, _pageSizeBytes);
                if (PageHeader.ComputeChecksum(page, _pageSizeBytes) != PageHeader.Checksum(page)
                    || node.FindFault() is not null)
                {
                    BackupReader.Reject($"page {id} has changed while it was read");
                }

                for (int i = 0; node.IsLeaf && i < node.Count; i++)
                {
                    if (!node.TryGetLongKey(i, out _, out _) && node.TryGetInlineValue(i, out ReadOnlySpan<byte> value))
                    {
                        entries.Add((node.StoredKeyToArray(i), value.ToArray()));
                    }
                }
            }
        }

        return entries;
    }

    private BackupTree? Find(ReadOnlySpan<byte> name)
    {
        byte[] wanted = name.ToArray();
        return _trees.FirstOrDefault(tree => tree.Name.AsSpan().SequenceEqual(wanted));
    }
}
