using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Parses a backup that arrives in pieces of any size, and verifies it in the same pass: each page's checksum and
/// layout, the structure of the trees, and the checksum of the whole.
/// </summary>
/// <remarks>For one thread at a time. It cannot be used after it has thrown.</remarks>
/// <param name="takePage">Gets each page in order, in a buffer that is reused.</param>
internal sealed unsafe class BackupReader(Action<byte[]>? takePage)
{
    private readonly BackupStructure _structure = new();
    private byte[] _buffer = new byte[BackupFormat.HeaderBytes];
    private int _bufferedBytes;
    private BackupRun? _run;
    private uint _checksum;

    /// <summary>The header; empty until it has arrived.</summary>
    internal byte[] Header { get; private set; } = [];

    internal int PageSizeBytes { get; private set; }

    internal bool HasLongKeys { get; private set; }

    internal ulong TxId { get; private set; }

    /// <summary>The number of the page that comes next.</summary>
    internal ulong PageCount { get; private set; } = PageHeader.FirstPageId;

    /// <summary>Root of the tree of trees, once the backup is complete.</summary>
    internal ulong Root { get; private set; }

    /// <summary>The number of trees, once the backup is complete.</summary>
    internal ulong TreeCount { get; private set; }

    /// <inheritdoc cref="BackupStructure.Trees"/>
    internal IReadOnlyList<BackupTree> Trees => _structure.Trees;

    /// <summary>Bytes taken so far.</summary>
    internal long LengthBytes { get; private set; }

    /// <summary>Whether the trailer has arrived, and everything is valid.</summary>
    internal bool IsComplete { get; private set; }

    /// <summary>How many more bytes the backup has at least; 0 once it is complete.</summary>
    internal int WantedBytes => IsComplete ? 0 : UnitBytes - _bufferedBytes;

    // Whether a page or the trailer comes next shows only in its first bytes.
    private int UnitBytes => _bufferedBytes < BackupFormat.TrailerBytes ? BackupFormat.TrailerBytes : _buffer.Length;

    /// <exception cref="InvalidDataException">Always.</exception>
    [DoesNotReturn]
    internal static void Reject(string reason) =>
        throw new InvalidDataException($"The backup cannot be restored: {reason}.");

    /// <summary>Takes the next bytes.</summary>
    /// <exception cref="InvalidDataException">They are corrupt, or follow the trailer.</exception>
    /// <exception cref="NotSupportedException">The format version is unknown.</exception>
    internal void Append(ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            RejectIf(IsComplete, "more data follows its end");
            int wanted = WantedBytes;
            int count = Math.Min(wanted, data.Length);
            data[..count].CopyTo(_buffer.AsSpan(_bufferedBytes));
            data = data[count..];
            _bufferedBytes += count;
            LengthBytes += count;
            if (count == wanted)
            {
                TakeUnit();
            }
        }
    }

    /// <summary>Takes a stream up to the end of the backup, and not beyond.</summary>
    /// <param name="source">The stream.</param>
    /// <param name="progress">Gets the number of pages now and then.</param>
    /// <param name="cancellationToken">Ends the work between two pages.</param>
    /// <inheritdoc cref="Append" path="/exception"/>
    internal void ReadToEnd(Stream source, IProgress<long>? progress, CancellationToken cancellationToken)
    {
        const int ProgressEveryPages = 4096;
        byte[] piece = new byte[StoreLimits.PageBytesMaximum];
        for (ulong reported = 0; !IsComplete;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            int count = source.Read(piece.AsSpan(0, WantedBytes));
            RejectIf(count == 0, "it ends early");
            Append(piece.AsSpan(0, count));
            if (PageCount - reported >= ProgressEveryPages)
            {
                reported = PageCount;
                progress?.Report((long)reported);
            }
        }
    }

    /// <exception cref="InvalidDataException">The backup is not complete.</exception>
    internal BackupSummary Summarize()
    {
        RejectIf(!IsComplete, "it ends early");
        var storeId = new Guid(Header.AsSpan(16, 16), bigEndian: true);
        ulong mark = BinaryPrimitives.ReadUInt64LittleEndian(Header.AsSpan(40));
        return new BackupSummary(storeId, new TxId(TxId), mark, (long)PageCount, LengthBytes);
    }

    private static void RejectIf(bool isCorrupt, string reason)
    {
        if (isCorrupt)
        {
            Reject(reason);
        }
    }

    private void TakeUnit()
    {
        if (Header.Length == 0)
        {
            TakeHeader(_buffer);
        }
        else if (_bufferedBytes == PageSizeBytes)
        {
            TakePage();
        }
        else if (_run is null && _buffer[PageHeader.TypeOffset] == BackupFormat.TrailerType)
        {
            TakeTrailer(_buffer.AsSpan(0, BackupFormat.TrailerBytes));
        }
    }

    private void TakeHeader(byte[] bytes)
    {
        ReadOnlySpan<byte> header = bytes;
        RejectIf(!header.StartsWith(BackupFormat.Magic), "it does not begin with a backup header");
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(header[60..]);
        RejectIf(checksum != Crc32C.Compute(header[..60]), "its header is corrupt");
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        HasLongKeys = version == BackupFormat.LongKeysFormatVersion;
        if (version != BackupFormat.FormatVersion && !HasLongKeys)
        {
            throw new NotSupportedException(
                $"The backup has format version {version}; this program reads versions "
                + $"{BackupFormat.FormatVersion} and {BackupFormat.LongKeysFormatVersion}.");
        }

        PageSizeBytes = BinaryPrimitives.ReadInt32LittleEndian(header[12..]);
        bool isInRange = PageSizeBytes is >= StoreLimits.PageBytesMinimum and <= StoreLimits.PageBytesMaximum;
        RejectIf(!isInRange || !int.IsPow2(PageSizeBytes), "its page size is invalid");
        TxId = BinaryPrimitives.ReadUInt64LittleEndian(header[32..]);
        Header = bytes;
        _checksum = Crc32C.Compute(header);
        _buffer = new byte[PageSizeBytes];
        _bufferedBytes = 0;
    }

    private void TakePage()
    {
        if ((_run is null ? FindFaultOfFirstPage() : null) is { } fault)
        {
            Reject($"page {PageCount} is corrupt: {fault}");
        }

        if (_run?.Append(_buffer) == true)
        {
            _structure.AddRun(_run);
            _run = null;
        }

        _checksum = Crc32C.Compute(_buffer, _checksum);
        takePage?.Invoke(_buffer);
        _bufferedBytes = 0;
        PageCount++;
    }

    // Takes a node, or begins an overflow run.
    private string? FindFaultOfFirstPage()
    {
        fixed (byte* page = _buffer)
        {
            if (PageHeader.Id(page) != PageCount || PageHeader.Transaction(page) > TxId)
            {
                return "its number or transaction is wrong";
            }

            if (PageHeader.Kind(page) == (ushort)PageType.Overflow)
            {
                if (PageHeader.Tail(page) > StoreLimits.ValueBytesMaximum)
                {
                    return "its value is too long";
                }

                _run = new BackupRun(PageCount, PageHeader.Transaction(page), (int)PageHeader.Tail(page));
                return null;
            }

            if (PageHeader.ComputeChecksum(page, PageSizeBytes) != PageHeader.Checksum(page))
            {
                return "its checksum does not match";
            }

            var node = new NodePage(page, PageSizeBytes);
            return node.FindFault() ?? _structure.AddNode(node, PageSizeBytes, HasLongKeys);
        }
    }

    private void TakeTrailer(ReadOnlySpan<byte> trailer)
    {
        uint checksum = BinaryPrimitives.ReadUInt32LittleEndian(trailer[60..]);
        RejectIf(checksum != Crc32C.Compute(trailer[..60], _checksum), "its checksum does not match");
        RejectIf(BinaryPrimitives.ReadUInt64LittleEndian(trailer[8..]) != PageCount, "pages are missing");
        Root = BinaryPrimitives.ReadUInt64LittleEndian(trailer[16..]);
        TreeCount = BinaryPrimitives.ReadUInt64LittleEndian(trailer[24..]);
        if (_structure.Finish(Root, TreeCount) is { } fault)
        {
            Reject($"it is not a valid store: {fault}");
        }

        IsComplete = true;
    }
}
