namespace HarmonyDB.Collections;

/// <summary>A codec whose stored values may have members that only another version of the program knows.</summary>
internal interface IMergingCodec
{
    /// <summary>Whether the type has members at all. If not, a write need not read the stored value.</summary>
    bool HasMembers { get; }

    /// <summary>Adds to a new value the members of the stored one that this program's type lacks.</summary>
    /// <returns><paramref name="replacement"/> if there are none, or if the stored value has another type.</returns>
    byte[] KeepUnknownMembers(ReadOnlySpan<byte> stored, byte[] replacement);
}
