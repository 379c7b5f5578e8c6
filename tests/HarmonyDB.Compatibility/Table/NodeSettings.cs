namespace HarmonyDB.Compatibility;

/// <summary>The data directory of a run's node, and its loopback port if it needs one.</summary>
internal sealed record NodeSettings(string Directory, string Port);
