using System.Text;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration.Hocon;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Configuration;

/// <summary>Reads configuration files and knows the defaults.</summary>
public static class HarmonyConfig
{
    /// <summary>Where Akka.Remote has its settings of the network.</summary>
    internal const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The text of <c>hocon/reference.conf</c>: every setting with its default.</summary>
    public static string ReferenceText { get; } = ReadReference();

    /// <summary>Every setting with its default.</summary>
    public static Config Reference { get; } = Parse(ReferenceText);

    /// <summary>
    /// What an ActorSystem with a HarmonyDB node wants in its <c>akka</c> section: the serializer of what travels between nodes. A node registers it
    /// itself when it starts; a system created with this as a fallback understands peers from the first moment.
    /// </summary>
    public static Config Akka { get; } = Parse("""
        akka.actor {
          serializers.harmony-peers = "HarmonyDB.Messages.PeerSerializer, HarmonyDB"
          serialization-bindings {
            "HarmonyDB.Messages.PeerFrame, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.Hello, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.HelloResponse, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedBatch, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedBatchAnswer, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.SnapshotChunk, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.SnapshotAnswer, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedChange, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedChangeAnswer, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.LeaseQuestions, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.LeaseAnswers, HarmonyDB" = harmony-peers
          }
          serialization-identifiers."HarmonyDB.Messages.PeerSerializer, HarmonyDB" = 4053
        }
        """);

    /// <summary>
    /// A node's configuration with what an ActorSystem of its own needs beside: remoting that listens at the member's <c>raft-address</c>, frames that hold the largest
    /// request, TLS if <c>akka.remote.dot-netty.tcp.ssl.certificate.path</c> names a certificate, <see cref="Akka"/>. What the configuration says itself goes before.
    /// </summary>
    /// <param name="config">A <c>harmony</c> section, and an <c>akka</c> section if these defaults do not do.</param>
    /// <exception cref="ConfigurationProblemException">Settings are missing or wrong.</exception>
    public static Config ForActorSystem(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        var settings = HarmonySettings.From(config);
        int colon = settings.Self.RaftAddress.LastIndexOf(':');
        string defaults = $$"""
            akka {
              actor.provider = remote
              loglevel = INFO
              stdout-loglevel = WARNING
              log-dead-letters = off

              # Longer than a node takes to stop: with Akka.NET's 5 s the system could end under it.
              coordinated-shutdown.phases.before-actor-system-terminate.timeout = 15s

              # Less than a request waits: a peer that is back after a failure is asked in time.
              remote.retry-gate-closed-for = 1s

              # Each node writes only to connections that it has opened. Else, when two connect to each other at once, one may write for ever to one that the other reads no more.
              remote.use-passive-connections = off

              # A connection that nothing comes through is made anew. TCP alone would try again only after as long as a partition has lasted.
              remote.transport-failure-detector {
                implementation-class = "HarmonyDB.Dispatch.RunningTimeFailureDetector, HarmonyDB"
                heartbeat-interval = 1s
                acceptable-heartbeat-pause = 10s
              }
              remote.dot-netty.tcp.connection-timeout = 3s

              # A thread for what travels between nodes: heartbeats wait for no work on the thread pool. And no message waits for the next to leave with it.
              remote.default-remote-dispatcher { type = Dispatcher, executor = "HarmonyDB.Dispatch.PinnedThreadExecutorConfigurator, HarmonyDB" }
              remote.dot-netty.tcp.batching.enabled = off

              remote.dot-netty.tcp {
                # Else another node of this machine could listen at the same address, and peers reach either.
                tcp-reuse-addr = off
                hostname = "{{settings.Self.RaftAddress[..colon]}}"
                port = {{settings.Self.RaftAddress[(colon + 1)..]}}
                maximum-frame-size = {{Math.Max(LimitSettings.RequestBytesLargest, settings.Raft.AppendBytesMaximum) + (1 << 20)}}b
                enable-ssl = {{(UsesTls(config) ? "on" : "off")}}
                ssl.validate-certificate-hostname = on
              }
            }
            """;
        return config.WithFallback(Parse(defaults)).WithFallback(Akka);
    }

    /// <summary>
    /// Creates an ActorSystem for a node alone: with the name that its cluster's systems have (<c>harmony.cluster.actor-system</c>) and <see cref="ForActorSystem"/>. Unless the configuration
    /// has <c>akka.loggers</c>, its log goes to the standard output, where what remoting says of a member that is not there comes once a minute instead of each second.
    /// </summary>
    /// <param name="config">As for <see cref="ForActorSystem"/>.</param>
    /// <exception cref="ConfigurationProblemException">Settings are missing or wrong.</exception>
    public static ActorSystem CreateActorSystem(Config config)
    {
        Config logged = config.WithFallback(Parse($"akka.loggers = [\"{typeof(NodeLogger).AssemblyQualifiedName}\"]"));
        return ActorSystem.Create(HarmonySettings.From(config).ActorSystemName, ForActorSystem(logged));
    }

    /// <summary>
    /// Parses HOCON text. Unlike <see cref="ConfigurationFactory.ParseString(string)"/> it follows the HOCON
    /// specification, takes bounded time and memory, and looks substitutions up in the environment too.
    /// </summary>
    /// <param name="text">The text. It cannot include files.</param>
    /// <returns>What the text says, without defaults.</returns>
    /// <exception cref="ConfigurationProblemException">The text is not HOCON, or exceeds a limit.</exception>
    public static Config Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return Read("The configuration", () => new HoconDocument().Read(new HoconSource(text)));
    }

    /// <summary>
    /// Reads a HOCON file. <c>${NAME}</c> is looked up in the file and then in the environment.
    /// <c>include "other.conf"</c> is looked for beside this file, then beside the including one, and is skipped if it
    /// is missing unless it is <c>required(...)</c>.
    /// </summary>
    /// <param name="path">The file: UTF-8, or UTF-16 or UTF-32 with a byte order mark.</param>
    /// <returns>What the file says, without defaults.</returns>
    /// <exception cref="ConfigurationProblemException">
    /// The file, or one it includes, cannot be read, is not HOCON, or exceeds a limit.
    /// </exception>
    public static Config Load(string path) => ReadFile(path, _ => { }).Config;

    /// <summary>
    /// Reads a file that configures a node and nothing else, as <c>harmony start</c> does: like <see cref="Load"/>,
    /// but settings outside the section <c>harmony</c> are rejected, since they would be ignored.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="overrides">
    /// Settings as <c>path=value</c>, applied in order after the file's substitutions. A value is plain text unless
    /// it begins with <c>[</c>, <c>{</c> or <c>"</c>; <c>[::1]:2379</c> is plain text too.
    /// </param>
    /// <param name="warn">Receives a sentence for each skipped include and each key that nothing reads.</param>
    /// <returns>What the file and the overrides say, without defaults.</returns>
    /// <exception cref="ConfigurationProblemException">As for <see cref="Load"/>, or a setting is misplaced.</exception>
    public static Config LoadForNode(string path, IEnumerable<string> overrides, Action<string> warn)
    {
        ArgumentNullException.ThrowIfNull(overrides);
        ArgumentNullException.ThrowIfNull(warn);
        void Warn(string warning) => warn(ConfigurationProblemException.Printable(warning));

        (string Given, string Hocon)[] settings = [.. overrides.Select(s => (s, SettingOverride.ToHocon(s)))];
        var problems = new List<string>();
        (Config config, HoconDocument document) = ReadFile(path, Warn);
        SettingNames.CheckOutside(config, document.SubstitutedPaths, problems, Warn);
        foreach ((string given, string hocon) in settings)
        {
            Config overriding = Read($"The setting '{given}'", () => new HoconDocument().Read(new HoconSource(hocon)));
            SettingNames.CheckOutside(overriding, new HashSet<string>(), problems, Warn);
            config = overriding.WithFallback(config);
        }

        return problems.Count == 0 ? config : throw new ConfigurationProblemException(problems);
    }

    /// <summary>Whether remoting uses TLS: if it is told so, or else if it has a certificate.</summary>
    internal static bool UsesTls(Config config) => config.GetBoolean($"{Tcp}.enable-ssl", config.GetString($"{Tcp}.ssl.certificate.path", "").Length > 0);

    private static (Config Config, HoconDocument Document) ReadFile(string path, Action<string> warn)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        string fullPath = Path.GetFullPath(path);
        var files = new HoconFiles(fullPath, warn);
        var document = new HoconDocument(files);
        return (Read($"The configuration file '{fullPath}'", () => document.Read(files.ReadMain())), document);
    }

    private static Config Read(string subject, Func<Config> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationProblemException($"{subject} cannot be read: {e.Message}");
        }
        catch (HoconException e)
        {
            throw new ConfigurationProblemException($"{subject} is not valid HOCON: {e.Message}");
        }
    }

    private static string ReadReference()
    {
        using Stream stream = typeof(HarmonyConfig).Assembly.GetManifestResourceStream("HarmonyDB.reference.conf")!;
        using var reader = new StreamReader(stream, Encoding.UTF8);
        return reader.ReadToEnd();
    }
}
