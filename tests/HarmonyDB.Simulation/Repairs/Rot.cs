namespace HarmonyDB.Simulation;

/// <summary>The damage that a <see cref="RepairRound"/> gives a member.</summary>
internal enum Rot
{
    None,

    /// <summary>One read returns another sector.</summary>
    WrongRead,

    /// <summary>The identity file, under the running node.</summary>
    Identity,

    /// <summary>Both meta pages and the space map, under the running node.</summary>
    Metadata,

    /// <summary>The space map, while the node is down.</summary>
    SpaceMapAtStart,

    /// <summary>An applied entry, under the running node.</summary>
    Log,

    /// <summary>An applied entry, while the node is down.</summary>
    LogAtStart,

    /// <summary>A page that no request or entry needs, like old history. From here on, a copy is needed.</summary>
    History,

    /// <summary>The same, on a member that does not scrub until the other faults are over.</summary>
    LatentHistory,

    /// <summary>A page that every write needs. From here on, the member cannot apply.</summary>
    CurrentKeys,

    /// <summary>Both meta pages, while the node is down.</summary>
    MetaPagesAtStart,

    /// <summary>The store and the copy of the configuration are gone.</summary>
    MissingFiles,
}
