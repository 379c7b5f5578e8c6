using System.Security.Cryptography;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The end of a snapshot file. The file is a backup of the store, zeros up to a multiple of 512 bytes, and the SHA-256 of all before it: by these etcd's tools tell a snapshot that is
/// whole, as its length is then 32 more than such a multiple.
/// </summary>
/// <remarks>Part of the format of snapshot files. For one thread.</remarks>
internal sealed class SnapshotTrailer : IDisposable
{
    /// <summary>Length of the hash.</summary>
    public const int HashBytes = SHA256.HashSizeInBytes;

    /// <summary>What the length of the file without the hash is a multiple of.</summary>
    public const int BlockBytes = 512;

    /// <summary>The shortest that it can be.</summary>
    public const int BytesMin = HashBytes;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private long _lengthBytes;

    /// <summary>Takes what is in the file before it.</summary>
    public void Append(ReadOnlySpan<byte> data)
    {
        _hash.AppendData(data);
        _lengthBytes += data.Length;
    }

    /// <summary>Makes the end of the file.</summary>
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
