using System.Buffers.Binary;
using HarmonyDB.Storage;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>configuration</c>: the members, once a compaction has removed them from the log. A member that loses its
/// store needs them to campaign. docs/internals/format.md has the bytes.
/// </summary>
/// <param name="Applied">The entry at which the configuration was in force. The log must have all later ones.</param>
/// <param name="Index">The configuration's own entry.</param>
/// <param name="Payload">That entry's payload.</param>
internal sealed record ConfigurationCopy(ulong Applied, ulong Index, byte[] Payload)
{
    private const int AppliedOffset = 4;
    private const int IndexOffset = 12;
    private const int PayloadOffset = 20;

    /// <summary>Reads it; null if it is missing, corrupt, or was written under another identity.</summary>
    public static ConfigurationCopy? Read(Disk disk, string directory, StoredIdentity identity)
    {
        ReadOnlySpan<byte> bytes = SmallFile.TryRead(disk, PathIn(directory));
        return bytes.Length > PayloadOffset
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes) == Checksum(bytes, identity)
            ? new ConfigurationCopy(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[AppliedOffset..]),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[IndexOffset..]),
                bytes[PayloadOffset..].ToArray())
            : null;
    }

    public void Write(Disk disk, string directory, StoredIdentity identity)
    {
        Span<byte> bytes = [.. new byte[PayloadOffset], .. Payload];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[AppliedOffset..], Applied);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[IndexOffset..], Index);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Checksum(bytes, identity));
        SmallFile.Replace(disk, PathIn(directory), bytes);
    }

    private static uint Checksum(ReadOnlySpan<byte> bytes, StoredIdentity identity) =>
        Crc32C.Compute([.. identity.BirthId.ToByteArray(bigEndian: true), .. bytes[AppliedOffset..]]);

    private static string PathIn(string directory) => Path.Combine(directory, "configuration");
}
