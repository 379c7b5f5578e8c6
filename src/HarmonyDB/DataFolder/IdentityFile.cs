using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>identity</c>, which records the directory's owner. Little-endian: magic (8), format version (4), name
/// length (4), birth id (16), cluster id (8), member id (8), name in UTF-8 (64, zero-padded), state (4), zeros (8),
/// CRC-32C of all preceding bytes (4). Replaced atomically, by rename.
/// </summary>
internal static class IdentityFile
{
    internal const int LengthBytes = 128;
    internal const int NameBytesMaximum = 64;
    internal const uint FormatVersion = 1;
    internal const string FileName = "identity";
    private const int VersionEnd = 12;
    private const int StateOffset = 112;
    private const uint StateRemoved = 1;
    private const uint StateReplacing = 2;
    private const int ChecksumOffset = LengthBytes - 4;

    private static ReadOnlySpan<byte> Magic => "HDBIDENT"u8;

    /// <summary>Reads it; null when there is none.</summary>
    /// <exception cref="DataFolderException">It is corrupt, or of another format.</exception>
    public static StoredIdentity? Read(Disk disk, string directory) =>
        ReadFrom(disk, Path.Combine(directory, FileName));

    /// <summary>The same for a file of this kind under any name.</summary>
    public static StoredIdentity? ReadFrom(Disk disk, string path)
    {
        if (!disk.FileExists(path))
        {
            return null;
        }

        using IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
        Span<byte> bytes = stackalloc byte[LengthBytes];
        bytes.Clear();
        int count = Read(file, bytes);
        uint format = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);

        // A later format may have another length, with its checksum elsewhere. A file of this length must match the
        // checksum.
        bool isOther = bytes.StartsWith(Magic) && format != FormatVersion
            && file.LengthBytes is >= VersionEnd and not LengthBytes;
        if (!isOther && (file.LengthBytes != LengthBytes || count != LengthBytes || !bytes.StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[ChecksumOffset..]) != Checksum(bytes[..ChecksumOffset])))
        {
            throw new DataFolderException($"'{path}' is corrupt. {DirectoryChecks.RemedyForLoss}");
        }

        if (format != FormatVersion)
        {
            throw new DataFolderException(
                $"'{path}' has format {format}; this version reads format {FormatVersion}. "
                + (format > FormatVersion
                    ? "A newer version wrote it: use that version, or a newer one that reads it."
                    : "An older version wrote it: use that version, "
                        + "and move the data with harmony store dump and load."));
        }

        // A directory that replaces a corrupt member is uninitialized, and the ids in the file are that member's.
        uint state = BinaryPrimitives.ReadUInt32LittleEndian(bytes[StateOffset..]);
        bool isReplacing = state == StateReplacing;
        var ids = (
            ClusterId: BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]),
            MemberId: BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]));
        int nameLength = BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]);
        return new StoredIdentity(
            Encoding.UTF8.GetString(bytes.Slice(48, Math.Clamp(nameLength, 0, NameBytesMaximum))),
            new Guid(bytes.Slice(16, 16), bigEndian: true),
            isReplacing ? 0 : ids.ClusterId,
            isReplacing ? 0 : ids.MemberId,
            state == StateRemoved)
        {
            Replaces = isReplacing ? ids : default,
        };
    }

    private static int Read(IDiskFile file, Span<byte> bytes)
    {
        try
        {
            return file.Read(0, bytes);
        }
        catch (IOException e)
        {
            throw new DataFolderException(
                $"'{file.Path}' cannot be read: {e.Message} {DirectoryChecks.RemedyForLoss}", e);
        }
    }

    /// <summary>Writes it, durably and atomically: new file, flush, rename, directory flush (W9).</summary>
    public static void Write(Disk disk, string directory, StoredIdentity identity)
    {
        string path = Path.Combine(directory, FileName);
        string temporary = path + ".new";
        WriteTo(disk, temporary, identity);
        disk.Rename(temporary, path);
        disk.FlushDirectory(directory);
    }

    /// <summary>Writes and flushes a file of this kind; its name is not durable yet.</summary>
    public static void WriteTo(Disk disk, string path, StoredIdentity identity) =>
        SmallFile.Write(disk, path, Encode(identity));

    /// <summary>Whether the device has exactly this identity.</summary>
    public static bool Matches(Disk disk, string directory, StoredIdentity identity) =>
        SmallFile.TryRead(disk, Path.Combine(directory, FileName)).SequenceEqual(Encode(identity));

    private static Span<byte> Encode(StoredIdentity identity)
    {
        Span<byte> bytes = new byte[LengthBytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], FormatVersion);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[12..], Encoding.UTF8.GetByteCount(identity.Name));
        identity.BirthId.TryWriteBytes(bytes.Slice(16, 16), bigEndian: true, out _);
        BinaryPrimitives.WriteUInt64LittleEndian(
            bytes[32..], identity.Replaces != default ? identity.Replaces.ClusterId : identity.ClusterId);
        BinaryPrimitives.WriteUInt64LittleEndian(
            bytes[40..], identity.Replaces != default ? identity.Replaces.MemberId : identity.MemberId);
        Encoding.UTF8.GetBytes(identity.Name, bytes.Slice(48, NameBytesMaximum));
        uint state = identity.IsRemoved ? StateRemoved : identity.Replaces != default ? StateReplacing : 0;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[StateOffset..], state);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[ChecksumOffset..], Checksum(bytes[..ChecksumOffset]));

        return bytes;
    }

    private static uint Checksum(ReadOnlySpan<byte> bytes)
    {
        uint crc = uint.MaxValue;
        foreach (byte b in bytes)
        {
            crc = BitOperations.Crc32C(crc, b);
        }

        return ~crc;
    }
}

/// <summary>The content of the identity file.</summary>
/// <param name="Name">The name of the node that created the directory.</param>
/// <param name="BirthId">The directory's random id.</param>
/// <param name="ClusterId">Its cluster; 0 while uninitialized.</param>
/// <param name="MemberId">Its member id; 0 while uninitialized.</param>
/// <param name="IsRemoved">
/// Whether the member has learned of its removal. The directory then belongs to no member.
/// </param>
internal sealed record StoredIdentity(
    string Name, Guid BirthId, ulong ClusterId, ulong MemberId, bool IsRemoved = false)
{
    /// <summary>
    /// The member whose corrupt files were quarantined, and that this uninitialized directory asks to replace; zeros if
    /// there is none.
    /// </summary>
    public (ulong ClusterId, ulong MemberId) Replaces { get; init; }

    /// <summary>The owner id that the log of a directory with this birth id carries.</summary>
    public static UInt128 LogOwnerOf(Guid birthId) =>
        BinaryPrimitives.ReadUInt128BigEndian(birthId.ToByteArray(bigEndian: true));
}
