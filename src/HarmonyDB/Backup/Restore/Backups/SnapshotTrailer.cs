using System.Security.Cryptography;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The end of a snapshot file. The file is a backup of the store, zeros up to a multiple of 512 bytes, and the SHA-256
/// of all preceding bytes. etcd's tools recognize a complete snapshot by its length, which is 32 more than such a
/// multiple.
/// </summary>
/// <remarks>Part of the format of snapshot files. For one thread.</remarks>
internal sealed class SnapshotTrailer : IDisposable
{
    /// <summary>Length of the hash.</summary>
    public const int HashBytes = SHA256.HashSizeInBytes;

    /// <summary>The file's length without the hash is a multiple of this.</summary>
    public const int BlockBytes = 512;

    /// <summary>The minimum length of the trailer.</summary>
    public const int BytesMin = HashBytes;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _lengthBytes;

    /// <summary>Hashes the file content that precedes the trailer.</summary>
    public void Append(ReadOnlySpan<byte> data)
    {
        _hash.AppendData(data);
        _lengthBytes += data.Length;
    }

    /// <summary>Returns the trailer.</summary>
    public byte[] Finish()
    {
        int padding = (int)((BlockBytes - (_lengthBytes % BlockBytes)) % BlockBytes);
        byte[] trailer = new byte[padding + HashBytes];
        _hash.AppendData(trailer, 0, padding);
        _hash.GetHashAndReset(trailer.AsSpan(padding));
        return trailer;
    }

    /// <inheritdoc/>
    public void Dispose() => _hash.Dispose();
}
