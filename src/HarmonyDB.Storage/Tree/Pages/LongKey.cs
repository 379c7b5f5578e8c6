using System.Buffers.Binary;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// A key that does not fit into a node is stored in an overflow run, and the node holds a stub: the longest prefix that
/// fits, four zeros, the length of the key and the reference to the run. Each stub owns its run.
/// </summary>
/// <remarks>
/// Code that edits nodes treats a stub as an ordinary key. A key that fits compares with a stub as it does with the
/// long key, so only a search for a long key reads runs. The zeros keep the reference out of the head.
/// </remarks>
internal static class LongKey
{
    /// <summary>The bytes that follow the key's prefix in a stub.</summary>
    internal const int TailBytes = KeyHead.SizeBytes + sizeof(int) + OverflowReference.SizeBytes;

    internal static int StubBytes(int pageSizeBytes) => StoreLimits.MaxInlineKeyBytes(pageSizeBytes) + TailBytes;

    internal static byte[] CreateStub(ReadOnlySpan<byte> key, OverflowReference run, int pageSizeBytes)
    {
        byte[] stub = new byte[StubBytes(pageSizeBytes)];
        key[..(stub.Length - TailBytes)].CopyTo(stub);
        BinaryPrimitives.WriteInt32LittleEndian(stub.AsSpan(^(sizeof(int) + OverflowReference.SizeBytes)), key.Length);
        run.Write(stub.AsSpan(^OverflowReference.SizeBytes));
        return stub;
    }

    /// <summary>Reads the end of a stub.</summary>
    /// <param name="reference">The address of its reference.</param>
    /// <param name="keyBytes">The length of the key.</param>
    internal static unsafe OverflowReference ReadTail(byte* reference, out int keyBytes)
    {
        keyBytes = BinaryPrimitives.ReadInt32LittleEndian(new ReadOnlySpan<byte>(reference - sizeof(int), sizeof(int)));
        return OverflowReference.Read(reference);
    }
}
