using Akka.Actor;
using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>Finds the application's Akka.NET settings that harm its databases, each with its remedy.</summary>
internal sealed class SettingConflicts(ExtendedActorSystem system, IReadOnlyList<DatabaseSetup> setups)
{
    /// <summary>The section of the split brain resolver.</summary>
    public const string Resolver = "akka.cluster.split-brain-resolver";

    private readonly SettingsReader _reader = new(system.Settings.Config);

    private bool HasRemoting => setups.Count > 0 && system.Provider.DefaultAddress.Host is not null;

    /// <summary>The settings with which a database cannot work.</summary>
    public IEnumerable<string> Problems()
    {
        const string Untrusted = "akka.remote.untrusted-mode";
        if (HasRemoting && _reader.Switch(Untrusted) && _reader.Texts("akka.remote.trusted-selection-paths") is [])
        {
            yield return $"{Untrusted} is on, which conflicts with HarmonyDB: remoting drops the messages between the "
                + "database's nodes. Remove the setting.";
        }
    }

    /// <summary>The settings that stay in force, but put the databases' availability at risk.</summary>
    public IEnumerable<string> Warnings()
    {
        const string Reuse = $"{HarmonyConfig.Tcp}.tcp-reuse-addr";
        const string Gate = "akka.remote.retry-gate-closed-for";
        const string Detector = "akka.remote.transport-failure-detector.implementation-class";

        var gate = TimeSpan.FromTicks(SettingValues.ParseTicks(_reader.Text(Gate)) ?? 0);
        string strategy = _reader.Text($"{Resolver}.active-strategy");
        string role = $"{Resolver}.{(strategy == "lease-majority" ? strategy : "keep-majority")}.role";
        string[] roles = [.. setups.Select(s => s.Settings.Discovery).Where(d => d.IsOn).Select(d => d.Role)];
        bool countsNodes = strategy is "keep-majority" or "lease-majority" && _reader
            .Text("akka.cluster.downing-provider-class").Contains("SplitBrainResolver", StringComparison.Ordinal);
        (string Path, bool Applies, string Risk)[] rules =
        [
            (Reuse, !_reader.IsOff(Reuse), "a second process could listen at this node's address"),
            (Gate, setups.Any(setup => gate >= setup.Settings.Limits.RequestTimeout),
                "requests time out before a peer that is back is contacted again"),
            (Detector, !_reader.Text(Detector).StartsWith("HarmonyDB.", StringComparison.Ordinal),
                "a pause of this process or a step of its clock closes healthy connections"),
            (role, countsNodes && roles.Length > 0 && !roles.Contains(_reader.Text(role)),
                "the resolver could down the side that has the database's quorum"),
        ];
        return rules.Where(rule => HasRemoting && rule.Applies).Select(rule =>
            $"{rule.Path} is \"{_reader.Text(rule.Path)}\", so {rule.Risk}. Remove it to get HarmonyDB's default.");
    }
}
