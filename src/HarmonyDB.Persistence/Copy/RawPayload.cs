namespace HarmonyDB.Persistence;

/// <summary>An event or a snapshot that was read without deserialization, to be stored as it is.</summary>
/// <param name="SerializerId">The id of the serializer that wrote it.</param>
/// <param name="SerializerManifest">That serializer's manifest.</param>
/// <param name="Bytes">What that serializer made.</param>
internal sealed record RawPayload(int SerializerId, string SerializerManifest, ReadOnlyMemory<byte> Bytes)
{
    /// <summary>The payload of stored data.</summary>
    public static RawPayload Of(StoredPayload stored) =>
        new(stored.SerializerId, stored.SerializerManifest, stored.Bytes);

    /// <summary>Whether stored data has exactly this payload.</summary>
    public bool IsStoredAs(StoredPayload stored) => stored.SerializerId == SerializerId
        && stored.SerializerManifest == SerializerManifest
        && stored.Bytes.Span.SequenceEqual(Bytes.Span);
}
