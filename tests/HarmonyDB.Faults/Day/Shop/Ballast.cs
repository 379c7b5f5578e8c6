using System.Security.Cryptography;
using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>Values that give the store its size. They cannot be compressed, and begin with their own hash.</summary>
internal static class Ballast
{
    public const int ValuesPerMebibyte = 4;

    private const int ValueBytes = (1 << 20) / ValuesPerMebibyte;
    private const int HashBytes = SHA256.HashSizeInBytes;

    /// <summary>Writes or rewrites the first values.</summary>
    public static async Task WriteAsync(IHarmonyDb database, int mebibytes)
    {
        for (int number = 0; number < mebibytes * ValuesPerMebibyte; number++)
        {
            byte[] value = RandomNumberGenerator.GetBytes(ValueBytes);
            SHA256.HashData(value.AsSpan(HashBytes), value);
            byte[] key = Encoding.ASCII.GetBytes($"ballast/{number:D8}");

            // Each failure counts, but the audit expects every value.
            while (!await new Call("put").TryAsync(() => database.PutAsync(key, value)))
            {
                await Task.Delay(500);
            }
        }
    }

    public static async Task<int> CountIntactAsync(IHarmonyDb database)
    {
        int intact = 0;
        var all = new ScanRequest("ballast/"u8.ToArray(), "ballast0"u8.ToArray());
        await foreach (ScanPage page in database.ScanPagesAsync(all))
        {
            intact += page.KeyValues.Count(entry => IsIntact(entry.Value.Span));
        }

        return intact;
    }

    private static bool IsIntact(ReadOnlySpan<byte> value) => value.StartsWith(SHA256.HashData(value[HashBytes..]));
}
