namespace HarmonyDB.Collections.Tests;

internal static class Encodings
{
    /// <summary>Encodes a value as a write with this policy does, in the newest form.</summary>
    public static byte[] Encode<T>(this WritePolicy policy, IValueCodec<T> codec, T value) =>
        policy.EncodeAsync(codec, value, CancellationToken.None).AsTask().Result;
}
