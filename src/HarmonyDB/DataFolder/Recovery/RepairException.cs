using HarmonyDB.Replication;

namespace HarmonyDB.DataFolder;

/// <summary>The reason for reopening the data directory in the course of a repair.</summary>
internal sealed class RepairException(RepairEffect step) : Exception(step.Reason)
{
    /// <summary>What the replica has decided.</summary>
    public RepairEffect Step => step;
}
