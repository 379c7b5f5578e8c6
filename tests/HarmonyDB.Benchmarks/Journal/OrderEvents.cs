using System.Globalization;
using System.Text;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>JSON events of about 200 bytes that compress like real ones, and are the same in every process.</summary>
internal static class OrderEvents
{
    public static byte[] Data(int stream, int sequence)
    {
        ulong order = Mix(((ulong)stream << 32) + (ulong)sequence);
        ulong rest = Mix(order);
        return Encoding.UTF8.GetBytes(string.Create(
            CultureInfo.InvariantCulture,
            $"{{\"type\":\"OrderPlaced\",\"order\":\"{order:x16}{rest:x16}\",\"customer\":\"customer-{stream:d6}\","
            + $"\"item\":\"item-{order % 10_000:d4}\",\"quantity\":{1 + (rest % 9)},\"priceCents\":{rest % 100_000},"
            + $"\"currency\":\"EUR\",\"placedAt\":{1_800_000_000_000 + (sequence * 60_000L) + stream}}}"));
    }

    // The finalizer of splitmix64.
    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
        value = (value ^ (value >> 27)) * 0x94d049bb133111eb;
        return value ^ (value >> 31);
    }
}
