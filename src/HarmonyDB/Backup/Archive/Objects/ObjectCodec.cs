using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;

namespace HarmonyDB.Archive;

/// <summary>
/// Compresses, encrypts and authenticates objects. docs/internals/format.md has the layout. Thread-safe.
/// </summary>
internal sealed class ObjectCodec(ArchiveOptions options)
{
    /// <summary>No stored object is smaller.</summary>
    public const int MinBytes = HeaderBytes + TagBytes;

    private const byte Version = 1;
    private const int VersionAt = 4;
    private const int HeaderBytes = 49;
    private const int TagBytes = 16;
    private const int MaxContentBytes = 64 << 20;

    private static readonly Range Length = 5..9;
    private static readonly Range KeyId = 9..17;
    private static readonly Range Salt = 17..HeaderBytes;

    // Each object has a key of its own, so the nonce can be constant.
    private static readonly byte[] Nonce = new byte[12];

    private readonly (ulong Id, byte[] Secret)[] _keys =
    [
        .. options.Keys.Select(Convert.FromBase64String)
            .Select(key => (BinaryPrimitives.ReadUInt64LittleEndian(Derive(key, [], "key id"u8)) | 1, key)),
    ];

    private static ReadOnlySpan<byte> Magic => "HDBA"u8;

    /// <summary>The room that <see cref="Encode"/> needs.</summary>
    public static int MaxEncodedBytes(int contentBytes) =>
        HeaderBytes + BrotliEncoder.GetMaxCompressedLength(contentBytes) + TagBytes;

    /// <summary>Writes an object, and returns its length.</summary>
    public int Encode(string name, ReadOnlySpan<byte> content, Span<byte> stored)
    {
        (ulong id, byte[]? key) = _keys.FirstOrDefault();
        Magic.CopyTo(stored);
        stored[VersionAt] = Version;
        BinaryPrimitives.WriteInt32LittleEndian(stored[Length], content.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(stored[KeyId], id);
        RandomNumberGenerator.Fill(stored[Salt]);
        if (!BrotliEncoder.TryCompress(content, stored[HeaderBytes..^TagBytes], out int length, 1, window: 20))
        {
            throw new ArgumentException("The buffer is too small for the object.", nameof(stored));
        }

        stored = stored[..(HeaderBytes + length + TagBytes)];
        Span<byte> body = stored[HeaderBytes..^TagBytes];
        if (key is null)
        {
            Checksum(name, stored).CopyTo(stored[^TagBytes..]);
        }
        else
        {
            using AesGcm cipher = Cipher(key, stored);
            cipher.Encrypt(Nonce, body, body, stored[^TagBytes..], Authenticated(name, stored));
        }

        return stored.Length;
    }

    /// <summary>Verifies an object, and returns its content. It overwrites <paramref name="stored"/>.</summary>
    /// <exception cref="ArchiveException">It is damaged, or no key fits.</exception>
    public byte[] Decode(string name, Span<byte> stored)
    {
        if (stored.Length < MinBytes || !stored.StartsWith(Magic))
        {
            throw ArchiveException.Damaged(name, "is truncated, or was not written by HarmonyDB");
        }

        if (stored[VersionAt] != Version)
        {
            throw ArchiveException.Damaged(name, $"has format {stored[VersionAt]}, which needs a newer release");
        }

        int length = BinaryPrimitives.ReadInt32LittleEndian(stored[Length]);
        byte[]? content = TryDecrypt(name, stored) && length is >= 0 and <= MaxContentBytes
            ? GC.AllocateUninitializedArray<byte>(length)
            : null;
        return content is not null
            && BrotliDecoder.TryDecompress(stored[HeaderBytes..^TagBytes], content, out int written)
            && written == length
            ? content
            : throw ArchiveException.Damaged(name, "is truncated or corrupt, or was stored under another name");
    }

    private static byte[] Derive(byte[] key, ReadOnlySpan<byte> salt, ReadOnlySpan<byte> purpose) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key, 32, salt.ToArray(), [.. "harmonydb archive "u8, .. purpose]);

    private static AesGcm Cipher(byte[] key, ReadOnlySpan<byte> stored) =>
        new(Derive(key, stored[Salt], "object"u8), TagBytes);

    private static byte[] Authenticated(string name, ReadOnlySpan<byte> stored) =>
        [.. stored[..HeaderBytes], .. Encoding.UTF8.GetBytes(name)];

    private static byte[] Checksum(string name, ReadOnlySpan<byte> stored) =>
        HMACSHA256.HashData(Encoding.UTF8.GetBytes(name), stored[..^TagBytes])[..TagBytes];

    private bool TryDecrypt(string name, Span<byte> stored)
    {
        ulong id = BinaryPrimitives.ReadUInt64LittleEndian(stored[KeyId]);
        if (id == 0 && options.Unencrypted)
        {
            return stored.EndsWith(Checksum(name, stored));
        }

        byte[] key = _keys.FirstOrDefault(known => known.Id == id).Secret ?? throw new ArchiveException(
            ArchiveFailure.WrongKey,
            id == 0
                ? $"The archive's object {name} is not encrypted. If that is expected, allow it: unencrypted = on."
                : $"The archive's object {name} is encrypted with a key that was not given. Add that key.");
        using AesGcm cipher = Cipher(key, stored);
        try
        {
            Span<byte> body = stored[HeaderBytes..^TagBytes];
            cipher.Decrypt(Nonce, body, stored[^TagBytes..], body, Authenticated(name, stored));
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }
}
