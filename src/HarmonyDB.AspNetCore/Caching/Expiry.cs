using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using static System.Buffers.Binary.BinaryPrimitives;

namespace HarmonyDB.AspNetCore;

/// <summary>The header of a cache entry. Times are UTC ticks; docs/internals/format.md has the layout.</summary>
/// <param name="Deadline">The entry has expired from this time on.</param>
/// <param name="Absolute">No read moves the deadline beyond this time.</param>
/// <param name="Sliding">How long the entry lives after a read.</param>
internal readonly record struct Expiry(long Deadline, long Absolute, long Sliding)
{
    public const int Bytes = 1 + (3 * sizeof(long));
    public const long Never = long.MaxValue;

    private const byte Format = 1;
    private const int MaxWritesPerSlidingPeriod = 20;

    public static Expiry Of(DistributedCacheEntryOptions options, long now)
    {
        long absolute = Math.Min(
            options.AbsoluteExpiration?.UtcTicks ?? Never,
            Add(now, options.AbsoluteExpirationRelativeToNow?.Ticks ?? Never));
        return new Expiry(0, absolute, options.SlidingExpiration?.Ticks ?? Never).ExtendedAt(now);
    }

    /// <summary>Reads the header. A value of another format counts as expired.</summary>
    public static Expiry Read(ReadOnlySpan<byte> stored) => stored.Length >= Bytes && stored[0] == Format
        ? new(ReadInt64BigEndian(stored[1..]), ReadInt64BigEndian(stored[9..]), ReadInt64BigEndian(stored[17..]))
        : default;

    /// <summary>Whether the entry would expire too early after a read at this time.</summary>
    public bool NeedsExtension(long now) => Deadline < Math.Min(Absolute, Add(now, Sliding));

    public Expiry ExtendedAt(long now) =>
        this with { Deadline = Math.Min(Absolute, Add(Add(now, Sliding), Sliding / MaxWritesPerSlidingPeriod)) };

    public byte[] Encode(ReadOnlySequence<byte> value)
    {
        byte[] stored = new byte[Bytes + value.Length];
        stored[0] = Format;
        WriteInt64BigEndian(stored.AsSpan(1), Deadline);
        WriteInt64BigEndian(stored.AsSpan(9), Absolute);
        WriteInt64BigEndian(stored.AsSpan(17), Sliding);
        value.CopyTo(stored.AsSpan(Bytes));
        return stored;
    }

    private static long Add(long time, long duration) => duration > Never - time ? Never : time + duration;
}
