namespace HarmonyDB.Replication;

/// <summary>Whether damage keeps a member's store from applying entries, and what its callers can expect.</summary>
internal enum Stall
{
    /// <summary>It applies entries.</summary>
    None,

    /// <summary>A repair or a better leader may follow soon.</summary>
    Waiting,

    /// <summary>The leader applies writes, so this store only gets older.</summary>
    LeftBehind,

    /// <summary>It is the only member, and cannot rebuild its store.</summary>
    NeedsOperator,
}
