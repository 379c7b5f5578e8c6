namespace HarmonyDB.Collections;

/// <summary>Where an item of an ordered queue stands among the items of its key.</summary>
/// <param name="Key">The encoded key.</param>
/// <param name="Sequence">From 1. It is 0 before the enqueue, and in a dead letter that has let its key go on.</param>
internal sealed record Place(byte[] Key, long Sequence = 0)
{
    /// <summary>The first byte of a waiting item's receipt. All other receipts begin with a time.</summary>
    public const byte ReceiptMark = 0;

    /// <summary>Whether later items of the key wait for this one.</summary>
    public bool HoldsKey => Sequence > 0;

    /// <summary>The receipt of an item that waits here.</summary>
    public byte[] Receipt => [ReceiptMark, .. Key, .. KeyEncoding.Encode(Sequence)];

    /// <summary>Where the last sequence number of the key is stored.</summary>
    public byte[] TailKey(CollectionKeys keys) => [.. keys.Tails, .. Key];

    /// <summary>Where an item that waits here is stored.</summary>
    public byte[] WaitingKey(CollectionKeys keys) => [.. keys.Waiting, .. Key, .. KeyEncoding.Encode(Sequence)];

    /// <summary>The items that wait behind this one.</summary>
    public KeyRange Behind(CollectionKeys keys) => KeyRange.Of([.. keys.Waiting, .. Key]).After(WaitingKey(keys));
}
