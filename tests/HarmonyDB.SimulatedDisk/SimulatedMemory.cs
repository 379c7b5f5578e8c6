using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace HarmonyDB.Storage.Files;

/// <summary>
/// Zeroed native memory at a fixed, page-aligned address. Only what is touched takes memory, because the allocator
/// hands out such sizes as fresh address space; so a whole file's future size is reserved at once, and mappings stay
/// valid while the file grows.
/// </summary>
/// <remarks>
/// Lightly used blocks are pooled: simulations create and drop thousands of files a second, and zeroing a block costs
/// far less than fresh pages. Their address space does not matter. They are pooled by kind, since a large file's
/// touched pages would be wasted on a small file, and the next large file would touch as many again.
/// </remarks>
internal sealed unsafe class SimulatedMemory : SafeHandle
{
    private const int AlignmentBytes = 4096;
    private const long PooledLengthMaximum = 64 << 20;
    private const long PooledTouchedBytesMaximum = 4 << 20;

    // The pool's total memory, and the minimum that each block counts for. A cluster has a thousand log segments.
    private const long PoolBytesMaximum = 256 << 20;
    private const long PooledBytesMinimum = 64 << 10;

    private static readonly ConcurrentDictionary<(
        long LengthBytes, string Kind), ConcurrentStack<(nint Memory, long TouchedBytes)>> Pool = new();
    private static long _poolBytes;

    // The previous user touched this much; it has been zeroed.
    private readonly long _touchedBefore;
    private readonly string _kind;

    // Nothing beyond it was handed out for writing.
    private long _touchedEnd;

    /// <summary>Takes memory.</summary>
    /// <param name="lengthBytes">Its address space.</param>
    /// <param name="kind">
    /// Its purpose, one of a few words. Blocks of the same kind touch about as much memory, and share a pool.
    /// </param>
    public SimulatedMemory(long lengthBytes, string kind)
        : base(invalidHandleValue: 0, ownsHandle: true)
    {
        _kind = kind;
        LengthBytes = lengthBytes;
        if (lengthBytes <= PooledLengthMaximum && Pool.TryGetValue((lengthBytes, kind), out var free)
            && free.TryPop(out var pooled))
        {
            Interlocked.Add(ref _poolBytes, -PooledBytes(pooled.TouchedBytes));
            _touchedBefore = pooled.TouchedBytes;
            SetHandle(pooled.Memory);
        }
        else
        {
            SetHandle((nint)NativeMemory.AllocZeroed((nuint)(lengthBytes + AlignmentBytes)));
        }
    }

    public long LengthBytes { get; }

    public override bool IsInvalid => handle == 0;

    public byte* Pointer => (byte*)((handle + AlignmentBytes - 1) & -AlignmentBytes);

    public Span<byte> Slice(long offset, int lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(offset + lengthBytes, LengthBytes);
        _touchedEnd = Math.Max(_touchedEnd, offset + lengthBytes);
        return new Span<byte>(Pointer + offset, lengthBytes);
    }

    public void AddReference()
    {
        var added = false;
        DangerousAddRef(ref added);
    }

    public void ReleaseReference()
    {
        DangerousRelease();
    }

    protected override bool ReleaseHandle()
    {
        var touchedBytes = Math.Max(_touchedBefore, _touchedEnd);
        if (LengthBytes <= PooledLengthMaximum && touchedBytes <= PooledTouchedBytesMaximum)
        {
            if (Interlocked.Add(ref _poolBytes, PooledBytes(touchedBytes)) <= PoolBytesMaximum)
            {
                NativeMemory.Clear(Pointer, (nuint)_touchedEnd);
                Pool.GetOrAdd((LengthBytes, _kind), static _ => new()).Push((handle, touchedBytes));
                return true;
            }

            Interlocked.Add(ref _poolBytes, -PooledBytes(touchedBytes));
        }

        NativeMemory.Free((void*)handle);
        return true;
    }

    private static long PooledBytes(long touchedBytes) => Math.Max(touchedBytes, PooledBytesMinimum);
}
