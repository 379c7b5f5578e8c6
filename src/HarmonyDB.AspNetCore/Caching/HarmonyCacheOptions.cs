using HarmonyDB.Client;

namespace HarmonyDB.AspNetCore;

/// <summary>The options of <c>AddHarmonyDbCache</c>.</summary>
public sealed class HarmonyCacheOptions
{
    /// <summary>Nodes with the same name share their entries. Not empty. Default: <c>default</c>.</summary>
    public string InstanceName { get; set; } = "default";

    /// <summary>The name of the database; null for the unnamed one.</summary>
    public string? Database { get; set; }

    /// <summary>
    /// How entries are read. Default: linearizable, which session state needs. <see cref="ReadConsistency.Local"/> is
    /// much faster on a member, but may miss what another node has just written or removed.
    /// </summary>
    public ReadConsistency Consistency { get; set; }
}
