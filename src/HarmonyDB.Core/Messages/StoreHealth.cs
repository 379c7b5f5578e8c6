namespace HarmonyDB.Messages;

/// <summary>What a member knows of its store, from best to worst. The numbers are part of the peer protocol.</summary>
internal enum StoreHealth
{
    /// <summary>Not reported. It counts as sound.</summary>
    Unknown = 0,

    /// <summary>No damage is known.</summary>
    Sound = 1,

    /// <summary>A page is damaged. The store applies entries, and serves what does not need that page.</summary>
    Damaged = 2,

    /// <summary>The next entry needs a damaged page, or the store is lost.</summary>
    Stalled = 3,
}
