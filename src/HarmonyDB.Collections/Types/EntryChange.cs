using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The put of an entry, or its delete if the write has no value.</summary>
/// <param name="Key">The encoded key.</param>
/// <param name="Write">The write.</param>
/// <param name="Value">The value of that write.</param>
internal readonly record struct EntryChange(byte[] Key, BufferedWrite Write, EntryValue? Value)
{
    /// <summary>The value that it replaces, if the caller has read that.</summary>
    public EntryValue? Old { get; init; }

    public static EntryChange Delete(byte[] key) => new(key, new BufferedWrite(null), null);

    /// <summary>The change with the value of the entry as it is now. One that is decoded already stays.</summary>
    public EntryChange Replacing(KeyValue? entry) =>
        entry is not null && Old is not null && Old.Bytes.Span.SequenceEqual(entry.Value.Span)
            ? this
            : this with { Old = entry is null ? null : new(entry.Value) };
}
