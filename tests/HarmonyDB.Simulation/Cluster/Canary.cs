namespace HarmonyDB.Simulation;

/// <summary>
/// A defect put in on purpose: the checks must find each of them, or they would not find a real one either (M2).
/// </summary>
internal enum Canary
{
    /// <summary>None.</summary>
    None,

    /// <summary>A leader acknowledges a write that it never proposed.</summary>
    LostWrite,

    /// <summary>Disks report a flush that they did not do.</summary>
    SkippedFlush,

    /// <summary>Reads are served without confirming leadership.</summary>
    StaleRead,

    /// <summary>One node applies something else than the others.</summary>
    DivergentApply,

    /// <summary>A cut link is never healed.</summary>
    CutForGood,

    /// <summary>
    /// Logs are damaged where it is indistinguishable from a torn tail, so that acknowledged entries are gone and no
    /// node notices.
    /// </summary>
    RottenTail,

    /// <summary>Nodes execute a request of a session as often as it is in the log.</summary>
    RepeatedRequest,

    /// <summary>All nodes ignore the deletes of events.</summary>
    LostDelete,

    /// <summary>A write with an unknown outcome is reported as not written.</summary>
    FalseRefusal,
}
