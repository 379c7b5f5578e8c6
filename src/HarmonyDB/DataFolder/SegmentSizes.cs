using System.Numerics;
using HarmonyDB.Configuration;

namespace HarmonyDB.DataFolder;

/// <summary>The sizes that a log segment, and so a share of the <see cref="SpaceReserve"/>, can have.</summary>
/// <param name="MinBytes">The size in a new data directory.</param>
/// <param name="MaxBytes">The size in a large one.</param>
internal readonly record struct SegmentSizes(long MinBytes, long MaxBytes)
{
    private const long MinAutoBytes = 4 << 20;

    // Five are allocated at times: the last, the current, the next and the reserve.
    private const int SegmentsPerVolume = 16;

    /// <summary>The sizes that the settings allow.</summary>
    public static SegmentSizes Of(NodeSettings settings)
    {
        // One share must let the store apply the largest request, whose value it holds twice until a compaction.
        long forRequest = 2L * (settings.Limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes);
        long first = Math.Max(MinAutoBytes, (long)BitOperations.RoundUpToPowerOf2((ulong)forRequest));
        long max = settings.LogSegmentBytes;
        return new SegmentSizes(settings.GrowsSegments ? Math.Min(first, max) : max, max);
    }

    /// <summary>The sizes that leave most of a volume to the data.</summary>
    public SegmentSizes Within(long volumeBytes) => this with { MaxBytes = For(volumeBytes / SegmentsPerVolume) };

    /// <summary>The size for so many bytes of log and store: those, rounded down to a power of two.</summary>
    public long For(long dataBytes) => Math.Clamp(1L << BitOperations.Log2((ulong)dataBytes), MinBytes, MaxBytes);
}
