namespace HarmonyDB.Client;

/// <summary>Requests of one lane keep their order. They pass those of another only while that is held back.</summary>
internal enum Lane
{
    /// <summary>Writes whose order is promised, and small ones that belong to no other lane.</summary>
    Ordinary,

    /// <summary>Small commits of the application's collections.</summary>
    Transactions,

    /// <summary>Small events and snapshots of persistent actors.</summary>
    Events,

    /// <summary>Large writes for which no order is promised. This lane and the next yield to those above.</summary>
    Bulk,

    /// <summary>The parts of writes that take several round trips.</summary>
    Uploads,

    /// <summary>Commands that keep the cluster running. They are never held back.</summary>
    Upkeep,
}
