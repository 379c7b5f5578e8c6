using System.Security.Cryptography;

namespace HarmonyDB.Persistence;

/// <summary>
/// Encrypts the blocks of one content of a <see cref="SpillFile"/> with AES-GCM. Its key and tags are only in memory,
/// so nothing that stays on the disk can be read.
/// </summary>
/// <param name="blocks">How many there are. Each is encrypted once, so its number is its nonce.</param>
internal sealed class SpillCipher(int blocks)
{
    private const int KeyBytes = 32;
    private const int NonceBytes = 12;
    private const int TagBytes = 16;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(KeyBytes);
    private readonly byte[] _tags = new byte[blocks * TagBytes];

    /// <summary>Encrypts a block into the start of a buffer, and returns that part.</summary>
    public ReadOnlySpan<byte> Encrypt(int block, ReadOnlySpan<byte> bytes, Span<byte> buffer)
    {
        using var aes = new AesGcm(_key, TagBytes);
        aes.Encrypt(NonceOf(block), bytes, buffer[..bytes.Length], TagOf(block));
        return buffer[..bytes.Length];
    }

    /// <summary>Decrypts a block in place; false if it is not what was encrypted.</summary>
    public bool TryDecrypt(int block, Span<byte> bytes)
    {
        using var aes = new AesGcm(_key, TagBytes);
        try
        {
            aes.Decrypt(NonceOf(block), bytes, TagOf(block), bytes);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    private static byte[] NonceOf(int block) =>
        [.. BitConverter.GetBytes(block), .. new byte[NonceBytes - sizeof(int)]];

    private Span<byte> TagOf(int block) => _tags.AsSpan(block * TagBytes, TagBytes);
}
