using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Hosting;
using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>
/// What the databases need in the <c>akka</c> section: adds it as defaults, and finds the application's settings that
/// conflict with it.
/// </summary>
internal sealed class SystemSettings(AkkaConfigurationBuilder builder)
{
    private const string Resolver = "akka.cluster.split-brain-resolver";
    private const string LastPhase = "akka.coordinated-shutdown.phases.actor-system-terminate.depends-on";

    private readonly List<Config> _added = [];
    private Config? _hookOff;
    private string? _resolverRole;

    /// <summary>Adds the defaults for a database whose own settings are in the builder.</summary>
    public void AddFor(string? database)
    {
        Config given = builder.Configuration.GetOrElse(Config.Empty);
        Append($"{RemotingDefaults.ForAnySystem(given)}\n{ShutdownOrder.Phases}");
        builder.AddHocon(HarmonyConfig.Akka, HoconAddMode.Append);
        if (_hookOff is null)
        {
            _hookOff = ShutdownSignals.HookOff();
            builder.AddHocon(_hookOff, HoconAddMode.Append);
        }

        // Not remembered: a mailbox that it hides is no reason to fail the start.
        builder.AddHocon(HarmonyConfig.Parse(RemotingDefaults.QuietLog), HoconAddMode.Append);

        // An earlier database with peer TLS has set the transport already.
        var reader = new SettingsReader(given);
        if (reader.TransportClass == RemotingDefaults.TlsTransport && TransportSettings.AsksForSockets(reader))
        {
            builder.AddHocon(HarmonyConfig.Parse(RemotingDefaults.SocketTransportClass), HoconAddMode.Prepend);
        }

        // Listed members need no role, and a resolver whose role no node has downs them all.
        string cluster = $"{HarmonyDbOptions.SectionOf(database)}.cluster";
        if (_resolverRole is null && given.GetValue($"{cluster}.members")?.GetArray() is null or [])
        {
            _resolverRole = reader.Text($"{cluster}.role") is [_, ..] role ? role : "harmony";
            string quoted = HarmonyDbOptions.Quote(_resolverRole);
            Append($"{Resolver} {{ keep-majority.role = {quoted}, lease-majority.role = {quoted} }}");

            // Not remembered: the provider gives way to one that the application appends.
            builder.AddHocon(HarmonyConfig.Parse(DowningDefaults.For(database)), HoconAddMode.Append);
        }
    }

    /// <summary>Adds defaults, and remembers them to find the settings that they hide.</summary>
    public void Append(string hocon)
    {
        _added.Add(HarmonyConfig.Parse(hocon));
        builder.AddHocon(_added[^1], HoconAddMode.Append);
    }

    /// <summary>The application's own setting of the shutdown hook, even below the default; null without one.</summary>
    public bool? ChosenHook()
    {
        for (Config? layer = builder.Configuration.GetOrElse(Config.Empty); layer is not null; layer = layer.Fallback)
        {
            // Upper layers are merged with lower ones, so only the literal's identity shows where a value is from.
            if (layer.GetValue(ShutdownSignals.Hook) is { Values: [var literal, ..] } value
                && !ReferenceEquals(literal, _hookOff?.GetValue(ShutdownSignals.Hook).Values[0]))
            {
                return value.GetBoolean();
            }
        }

        return null;
    }

    /// <summary>The settings of a running system that the databases cannot work with, each with its remedy.</summary>
    public IEnumerable<string> ConflictsOf(ExtendedActorSystem system, IReadOnlyList<DatabaseSetup> setups)
    {
        var reader = new SettingsReader(system.Settings.Config);
        string[] phases = reader.Texts(LastPhase);
        bool mayBePartitioned = system.Settings.HasCluster && !setups.Any(setup => setup.Settings.IsTemporary);
        return
        [
            .. HiddenSettings(),
            .. phases.Contains(ShutdownOrder.StopDatabases)
                ? Array.Empty<string>()
                : [$"{LastPhase} lacks \"{ShutdownOrder.StopDatabases}\", in which the database stops. Add it."],
            .. system.Provider.DefaultAddress.Host is null ? [] : RemotingConflicts(reader, setups),
            .. mayBePartitioned ? ResolverConflicts(reader, setups) : [],
        ];
    }

    private static IEnumerable<string> RemotingConflicts(SettingsReader reader, IReadOnlyList<DatabaseSetup> setups)
    {
        const string Passive = "akka.remote.use-passive-connections";
        const string Untrusted = "akka.remote.untrusted-mode";
        const string Reuse = $"{HarmonyConfig.Tcp}.tcp-reuse-addr";
        const string Gate = "akka.remote.retry-gate-closed-for";
        const string Detector = "akka.remote.transport-failure-detector.implementation-class";

        var gate = TimeSpan.FromTicks(SettingValues.ParseTicks(reader.Text(Gate)) ?? 0);
        (string Path, bool Conflicts, string Reason)[] rules =
        [
            (Passive, reader.Switch(Passive), "two nodes that connect to each other at once can lose all messages"),
            (Untrusted, reader.Switch(Untrusted) && reader.Texts("akka.remote.trusted-selection-paths") is [],
                "remoting drops the messages between the database's nodes"),
            (Reuse, !reader.IsOff(Reuse), "a second process could listen at this node's address"),
            (Gate, setups.Any(setup => gate >= setup.Settings.Limits.RequestTimeout),
                "requests time out before a peer that is back is contacted again"),
            (Detector, !reader.Text(Detector).StartsWith("HarmonyDB.", StringComparison.Ordinal),
                "a pause of this process or a step of its clock closes healthy connections"),
        ];
        return rules.Where(rule => rule.Conflicts).Select(rule =>
            $"{rule.Path} is {reader.Text(rule.Path)}, which conflicts with HarmonyDB: {rule.Reason}. Remove the "
            + "setting.");
    }

    private static IEnumerable<(string Path, string Value)> Leaves(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => Leaves($"{path}.{item.Key}", item.Value))
        : [(path, value.ToString())];

    private IEnumerable<string> ResolverConflicts(SettingsReader reader, IReadOnlyList<DatabaseSetup> setups)
    {
        string strategy = reader.Text($"{Resolver}.active-strategy");
        if (strategy is not ("keep-majority" or "lease-majority")
            || !reader.Text("akka.cluster.downing-provider-class")
                .Contains("SplitBrainResolver", StringComparison.Ordinal))
        {
            yield break;
        }

        string path = $"{Resolver}.{strategy}.role";
        string role = reader.Text(path);
        string[] roles = [.. setups.Select(s => s.Settings.Discovery).Where(d => d.IsOn).Select(d => d.Role)];
        if (role == _resolverRole && !roles.Contains(role))
        {
            yield return $"WithHarmonyDb set {path} to \"{role}\", and then the database's role or members were "
                + "changed. Set them in its options, or add their HOCON before WithHarmonyDb.";
        }
        else if (roles.Length > 0 && !roles.Contains(role))
        {
            yield return $"{path} is \"{role}\", which conflicts with HarmonyDB: the resolver could down the side "
                + $"that has the database's quorum. Remove the setting, or make it \"{roles[0]}\".";
        }
    }

    // HOCON that is appended after WithHarmonyDb ranks below its defaults, and would be ignored silently.
    private IEnumerable<string> HiddenSettings()
    {
        Config ours = Config.Empty;
        for (Config? layer = builder.Configuration.Value; layer is not null; layer = layer.Fallback)
        {
            if (_added.Exists(added => ReferenceEquals(added.Root, layer.Root)))
            {
                ours = ours.WithFallback(new Config(new HoconRoot(layer.Root)));
            }
            else if (!ours.IsEmpty)
            {
                foreach ((string path, string value) in Leaves("akka", ours.GetValue("akka")))
                {
                    if (layer.GetValue(path)?.ToString() is { } hidden && hidden != value
                        && builder.Configuration.Value.GetValue(path).ToString() == value)
                    {
                        yield return $"{path} is {hidden} in HOCON that was appended after WithHarmonyDb, which sets "
                            + $"it to {value}. Remove the setting, or add that HOCON before WithHarmonyDb.";
                    }
                }
            }
        }
    }
}
