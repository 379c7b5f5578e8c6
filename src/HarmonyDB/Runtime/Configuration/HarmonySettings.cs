namespace HarmonyDB.Configuration;

/// <summary>What a running node has made of its settings, where the application may not have chosen them.</summary>
public sealed class HarmonySettings
{
    internal HarmonySettings(NodeSettings all) => All = all;

    /// <summary>The node's name in the cluster: <c>harmony.name</c>, or what it has taken from its address.</summary>
    public string Name => All.Name;

    /// <summary>The full path of its data directory, also that of a temporary database.</summary>
    public string DataDirectory => All.DataDirectory;

    internal NodeSettings All { get; }
}
