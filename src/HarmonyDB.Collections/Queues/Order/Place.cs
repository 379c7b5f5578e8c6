namespace HarmonyDB.Collections;

/// <summary>An item's position among the items with the same key in an ordered queue.</summary>
/// <param name="Key">The encoded key.</param>
/// <param name="Sequence">
/// The position, from 1. It is 0 before the item is enqueued, and for a dead letter that no longer blocks its key.
/// </param>
internal sealed record Place(byte[] Key, long Sequence = 0)
{
    /// <summary>
    /// The first byte of the receipt of an item that waits for an earlier one. All other receipts begin with a due
    /// time.
    /// </summary>
    public const byte ReceiptMark = 0;

    /// <summary>Whether later items of the key wait for this one.</summary>
    public bool HoldsKey => Sequence > 0;

    /// <summary>The receipt of an item that waits here.</summary>
    public byte[] Receipt => [ReceiptMark, .. Key, .. KeyEncoding.Encode(Sequence)];

    /// <summary>Where the last sequence number of the key is stored.</summary>
    public byte[] TailKey(CollectionKeys keys) => [.. keys.Tails, .. Key];

    /// <summary>Where an item that waits here is stored.</summary>
    public byte[] WaitingKey(CollectionKeys keys) => [.. keys.Waiting, .. Key, .. KeyEncoding.Encode(Sequence)];

    /// <summary>The range of stored keys that holds the later items of the same key.</summary>
    public KeyRange Behind(CollectionKeys keys) => KeyRange.Of([.. keys.Waiting, .. Key]).After(WaitingKey(keys));
}
