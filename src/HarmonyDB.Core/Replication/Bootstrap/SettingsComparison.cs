using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>Warns of peers whose election settings differ from this node's, once for each difference. Pure.</summary>
internal sealed class SettingsComparison(ElectionSettings own)
{
    // Names are addresses when members come from Akka.Cluster, and those can change without end.
    private const int MaxPeers = 256;

    private readonly Dictionary<string, string> _differences = [];

    /// <summary>This node's settings.</summary>
    public ElectionSettings Own => own;

    /// <summary>The warning for a peer's response; null if there is nothing new.</summary>
    public string? Compare(HelloResponse response)
    {
        string name = response.Sender.Name;
        if (response.Settings is null || own.Differences(response.Settings) is not { } differences)
        {
            _differences.Remove(name);
            return null;
        }

        if (_differences.TryGetValue(name, out string? known) ? known == differences : _differences.Count >= MaxPeers)
        {
            return null;
        }

        _differences[name] = differences;
        return $"{name} has different settings from this node: {differences}. They should match on all members; with "
            + "lease reads they must.";
    }
}
