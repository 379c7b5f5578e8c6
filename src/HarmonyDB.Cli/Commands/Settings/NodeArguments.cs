using System.CommandLine;
using Akka.Configuration;
using HarmonyDB.Archive;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Flags;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Configuration;
using HarmonyDB.Server;

namespace HarmonyDB.Cli.Commands.Settings;

/// <summary>The options with which <c>start</c> and <c>config</c> find a node's configuration.</summary>
internal sealed class NodeArguments(CommandHost host)
{
    /// <summary>The file in the current directory that is read if nothing else configures the node.</summary>
    public const string DefaultFile = "harmony.conf";

    /// <summary>What the help of these commands says about etcd's flags.</summary>
    public const string FlagsHelp = """
        In place of a HOCON file, etcd's flags, ETCD_* variables or --config-file
        configure the node. The most common flags, some with their defaults:
          --name default             --data-dir NAME.harmony
          --listen-client-urls http://localhost:2379   --advertise-client-urls
          --listen-peer-urls http://localhost:2380     --initial-advertise-peer-urls
          --initial-cluster NAME=URL,...               --initial-cluster-state new
          --cert-file  --key-file  --trusted-ca-file   --listen-metrics-urls
          --peer-cert-file  --peer-key-file  --peer-trusted-ca-file
        docs/operate/from-etcd.md has the rest.
        """;

    private const string Insecure = "harmony.server.insecure";
    private const string InsecureVariable = "HARMONY_INSECURE";
    private const string InsecureTransport = "harmony.server.insecure-transport";
    private const string TransportVariable = "HARMONY_INSECURE_TRANSPORT";
    private const string PasswordVariable = "HARMONY_ROOT_PASSWORD";
    private const string KeyVariable = "HARMONY_CLUSTER_KEY";

    private readonly Option<string> _config = new("--config", "-c")
    {
        Description = $"The node's HOCON file. [default: {DefaultFile}, if it exists]",
        HelpName = "FILE",
    };

    private readonly Option<string[]> _set = new("--set")
    {
        Description = "Overrides a setting, such as harmony.name=n2. May be repeated.",
        HelpName = "PATH=VALUE",
    };

    private readonly Option<bool> _insecure = new("--insecure")
    {
        Description = "Serves anyone beyond loopback, without TLS or a login. "
            + $"[env, without a HOCON file: {InsecureVariable}=on]",
    };

    private readonly Option<string> _clusterKey = new("--cluster-key")
    {
        Description = "The secret that all nodes share; harmony new-cluster-key prints one. Other processes can see "
            + $"arguments. [env: {KeyVariable}]",
        HelpName = "KEY",
    };

    private readonly Option<string[]> _flags = new(EtcdCommandLine.FlagOption) { Hidden = true };
    private readonly Option<bool> _asEtcd = new(EtcdCommandLine.AsEtcdOption) { Hidden = true };

    /// <summary>What differs from the reference in a node that has the process to itself.</summary>
    public static Config ProcessDefaults(Config given) => HarmonyConfig.Parse($"""
        harmony.min-pool-threads = off
        harmony.transport = {(TransportSettings.ChoosesSockets(new SettingsReader(given)) ? "sockets" : "dotnetty")}
        """);

    public static CommandException Misconfigured(ConfigurationProblemException exception) => new(
        exception.IsTransient ? ExitCode.Failed : ExitCode.Usage,
        exception.Message,
        "harmony start --help; harmony config show --reference explains every setting",
        exception);

    public void AddTo(Command command)
    {
        foreach (Option option in (Option[])[_config, _set, _clusterKey, _insecure, _flags, _asEtcd])
        {
            command.Add(option);
        }
    }

    /// <summary>Reads and checks the configuration. Warnings go to standard error.</summary>
    /// <param name="arguments">The command line.</param>
    /// <param name="readsDefaultFile">Whether <see cref="DefaultFile"/> counts.</param>
    /// <exception cref="CommandException">The configuration is wrong.</exception>
    public LoadedConfig Load(ParseResult arguments, bool readsDefaultFile = true)
    {
        string[] flags = arguments.GetValue(_flags) ?? [];
        string[] overrides =
        [
            .. Override(ClusterKey.Setting, host.EnvironmentVariable(KeyVariable)),
            .. Override(ServerAuthSettings.RootPasswordSetting, host.EnvironmentVariable(PasswordVariable)),
            .. arguments.GetValue(_set) ?? [],
            .. Override(ClusterKey.Setting, arguments.GetValue(_clusterKey)),
            .. Override(Insecure, arguments.GetValue(_insecure) ? "on" : null),
        ];
        try
        {
            if (arguments.GetValue(_config) is { } file)
            {
                return flags is [string flag, ..]
                    ? throw new ConfigurationProblemException(
                        $"--config and etcd's flag --{flag.Split('=')[0]} exclude each other; use --set instead.")
                    : FromFile(file, overrides);
            }

            var values = EtcdFlagValues.Read(flags, host);
            bool isEtcd = arguments.GetValue(_asEtcd);
            if (readsDefaultFile && !isEtcd && Path.Exists(DefaultFile))
            {
                if (values.Problems.Count == 0 && !values.Given.Any())
                {
                    return FromFile(DefaultFile, overrides);
                }

                Warn($"{DefaultFile} is not read, because etcd's flags or variables configure this node.");
            }

            return FromFlags(EtcdTranslation.Of(values, isEtcd ? ".etcd" : ".harmony"), overrides);
        }
        catch (ConfigurationProblemException exception)
        {
            throw Misconfigured(exception);
        }
    }

    private static string[] Override(string path, string? value) =>
        string.IsNullOrEmpty(value) ? [] : [$"{path}={HoconText.Quote(value)}"];

    // The archive's store rejects a URL with a credential, before a command can print it.
    private NodeSettings Check(Config config)
    {
        if (DatabaseSetup.NamesIn(config) is [_, ..] names)
        {
            Warn($"{DatabaseSetup.Databases} is ignored: a server runs one database. Start a server with its own file "
                + $"for each of: {string.Join(", ", names)}.");
        }

        NodeSettings settings = HarmonyNode.Check(config);
        if (settings.Archive is { } archive)
        {
            // Opening the store checks its settings.
            _ = ArchiveStores.Open(archive);
        }

        if (settings.Archive is null && host.EnvironmentVariable("HARMONY_ARCHIVE_URL") is { Length: > 0 })
        {
            throw new ConfigurationProblemException(
                "HARMONY_ARCHIVE_URL is set, but this configuration does not read it, and has no archive. Add "
                + "--set harmony.archive.url=URL --set harmony.archive.key-file=FILE, or unset the variable.");
        }

        return settings;
    }

    private LoadedConfig FromFile(string file, string[] overrides)
    {
        Config config = file.Length > 0
            ? HarmonyConfig.LoadForNode(file, overrides, Warn)
            : throw new ConfigurationProblemException("--config needs the name of a file.");
        return new LoadedConfig(config, Check(config), Path.GetFullPath(file));
    }

    private LoadedConfig FromFlags(EtcdTranslation translation, string[] overrides)
    {
        EtcdFlagValues flags = translation.Flags;
        flags.Notes.ForEach(Warn);
        overrides =
        [
            .. Override(Insecure, host.EnvironmentVariable(InsecureVariable)),
            .. Override(InsecureTransport, host.EnvironmentVariable(TransportVariable)),
            .. overrides,
        ];
        try
        {
            Config config = HarmonyConfig.WithOverrides(translation.Config, overrides, Warn);
            string source = flags["config-file"] ?? (flags.Given.Any() ? "etcd's flags" : "defaults");
            return new LoadedConfig(config, Check(config), source);
        }
        catch (ConfigurationProblemException exception)
        {
            throw new ConfigurationProblemException([.. exception.Problems.Select(problem => translation
                .Explain(problem)
                .Replace($"{ClusterKey.Setting} (ClusterKey)", $"--cluster-key or {KeyVariable}")
                .Replace($"{InsecureTransport} = on", $"{TransportVariable}=on")
                .Replace($"{Insecure} = on", $"--insecure or {InsecureVariable}=on"))]);
        }
    }

    private void Warn(string text) => host.Terminal.WriteRemark($"warning: {text}");
}

/// <summary>A node's configuration that has passed its checks.</summary>
/// <param name="Config">What was given, without defaults.</param>
/// <param name="Settings">The settings that the node derives from it.</param>
/// <param name="Source">The file that it came from, or words for another source.</param>
internal sealed record LoadedConfig(Config Config, NodeSettings Settings, string Source);
