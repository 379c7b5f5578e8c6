using Google.Protobuf;

namespace HarmonyDB.Messages;

/// <summary>Lets a transaction be carried to the log as its bytes. One that was parsed never is.</summary>
internal sealed partial class TxnCommand
{
    /// <summary>
    /// Whether its lists are empty, and it writes the bytes that it was given. Such a transaction puts a key, reads
    /// nothing, is valid at every cluster version, and meets this node's limits of keys and operations.
    /// </summary>
    public bool IsEncoded { get; private init; }

    /// <summary>Copies the bytes of such a transaction.</summary>
    public static TxnCommand FromEncoded(ArraySegment<byte> bytes)
    {
        // Protobuf writes unknown fields as they are.
        using var input = new CodedInputStream(bytes.Array, bytes.Offset, bytes.Count);
        var txn = new TxnCommand { IsEncoded = true };
        while (input.ReadTag() != 0)
        {
            txn._unknownFields = UnknownFieldSet.MergeFieldFrom(txn._unknownFields, input);
        }

        return txn;
    }

    /// <summary>The same transaction with its lists filled.</summary>
    public TxnCommand Decode() => IsEncoded ? Parser.ParseFrom(this.ToByteArray()) : this;
}
