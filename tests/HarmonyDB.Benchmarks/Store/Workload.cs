using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Unicode;

namespace HarmonyDB.Benchmarks.Store;

/// <summary>
/// The keys, values and orders of the store benchmark, drawn with splitmix64 (Steele, Lea and Flood 2014) so that
/// <c>peers.c</c> makes the very same ones. Checksums of what was read are compared between the two.
/// </summary>
internal static class Workload
{
    public const int KeyBytes = 16;
    public const int PathKeyBytes = 52;
    public const int ValueBytes = 100;

    /// <summary>Entries put in one transaction.</summary>
    public const int BatchSize = 1000;

    private const ulong Gamma = 0x9E3779B97F4A7C15;
    private const int ValueWords = (ValueBytes + sizeof(ulong) - 1) / sizeof(ulong);

    public static int BytesOf(KeyShape shape) => shape == KeyShape.Binary ? KeyBytes : PathKeyBytes;

    /// <summary>Writes key number <paramref name="index"/>.</summary>
    public static void WriteKey(ulong index, Span<byte> key, KeyShape shape = KeyShape.Binary)
    {
        ReadOnlySpan<ulong> words = [Mix(((2 * index) + 1) * Gamma), Mix(((2 * index) + 2) * Gamma)];
        if (shape == KeyShape.Binary)
        {
            MemoryMarshal.AsBytes(words).CopyTo(key);
            return;
        }

        var (space, deployment, name) = shape == KeyShape.Paths
            ? (100 + (words[0] % 200), 100 + (words[0] / 200 % 500), words[1])
            : (words[0] % 1000, words[0] / 1000 % 100, index);
        Utf8.TryWrite(
            key,
            CultureInfo.InvariantCulture,
            $"/registry/pods/namespace-{space:D3}/deployment-{deployment:D3}-",
            out var length);
        for (var i = key.Length - 1; i >= length; i--, name /= 26)
        {
            key[i] = (byte)('a' + (name % 26));
        }
    }

    /// <summary>Writes the value that a key has in a version.</summary>
    public static void WriteValue(ulong index, ulong version, Span<byte> value)
    {
        Span<ulong> words = stackalloc ulong[ValueWords];
        var word = Mix((index * Gamma) + version);
        for (var i = 0; i < words.Length; i++, word += Gamma)
        {
            words[i] = word;
        }

        MemoryMarshal.AsBytes(words)[..ValueBytes].CopyTo(value);
    }

    /// <summary>Reads every byte: the sum of its 64-bit words, then of the bytes that are left.</summary>
    public static ulong Sum(ReadOnlySpan<byte> bytes)
    {
        var total = 0UL;
        var words = MemoryMarshal.Cast<byte, ulong>(bytes);
        foreach (var word in words)
        {
            total += word;
        }

        foreach (var rest in bytes[(words.Length * sizeof(ulong))..])
        {
            total += rest;
        }

        return total;
    }

    /// <summary>The numbers from 0 to <paramref name="keys"/> - 1 after a Fisher-Yates shuffle.</summary>
    public static uint[] Order(int keys, ulong seed)
    {
        var order = new uint[keys];
        for (var i = 0; i < keys; i++)
        {
            order[i] = (uint)i;
        }

        for (var i = keys - 1; i > 0; i--)
        {
            seed += Gamma;
            var other = Math.BigMul(Mix(seed), (ulong)i + 1, out _);
            (order[i], order[other]) = (order[other], order[i]);
        }

        return order;
    }

    /// <summary>
    /// The first <paramref name="count"/> keys of an order, one behind the other; in the order of their numbers if
    /// there is none.
    /// </summary>
    public static byte[] Keys(uint[]? order, int count, KeyShape shape = KeyShape.Binary)
    {
        var keyBytes = BytesOf(shape);
        var keys = new byte[count * keyBytes];
        for (var i = 0; i < count; i++)
        {
            WriteKey(order is null ? (ulong)i : order[i], keys.AsSpan(i * keyBytes, keyBytes), shape);
        }

        return keys;
    }

    private static ulong Mix(ulong z)
    {
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }
}
