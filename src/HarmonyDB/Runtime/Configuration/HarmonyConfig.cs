using System.Text;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration.Hocon;

namespace HarmonyDB.Configuration;

/// <summary>Reads configuration files and knows the defaults.</summary>
public static class HarmonyConfig
{
    /// <summary>The path of Akka.Remote's network settings.</summary>
    internal const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>The text of <c>hocon/reference.conf</c>: every setting with its default.</summary>
    internal static string ReferenceText { get; } = ReadReference();

    /// <summary>Every setting with its default.</summary>
    public static Config Reference { get; } = Parse(ReferenceText);

    /// <summary>
    /// What an ActorSystem with a HarmonyDB node needs in its <c>akka</c> section: the serializer of peer messages. A
    /// node registers it itself when it starts; a system created with this as a fallback understands peers from the
    /// first moment.
    /// </summary>
    public static Config Akka { get; } = Parse("""
        akka.actor {
          serializers.harmony-peers = "HarmonyDB.Messages.PeerSerializer, HarmonyDB"
          serialization-bindings {
            "HarmonyDB.Messages.CoreMessage, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedBatch, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedBatchResponse, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedChange, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ForwardedChangeResponse, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.LeaseQuestions, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.LeaseResponses, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.ClientFrames, HarmonyDB" = harmony-peers
            "HarmonyDB.Messages.MemberFrames, HarmonyDB" = harmony-peers
          }
          serialization-identifiers."HarmonyDB.Messages.PeerSerializer, HarmonyDB" = 4053
        }
        """);

    /// <summary>
    /// Adds what any ActorSystem with a node needs of remoting: frames that hold the largest request, quick
    /// reconnection, TLS by a cluster key or certificates, the <c>harmony.transport</c>, and <see cref="Akka"/>. It
    /// chooses neither provider nor address, and closes nothing. The configuration's own values take precedence.
    /// </summary>
    /// <param name="config">Any configuration; its <c>harmony</c> section need not be complete.</param>
    /// <exception cref="ConfigurationProblemException">The cluster key cannot be used.</exception>
    public static Config ForRemoting(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        bool followsCluster = new SettingsReader(config).Switch("harmony.cluster.members-from-akka-cluster");
        string downing = followsCluster ? DowningDefaults.For(null) : "";
        string defaults = $"{RemotingDefaults.ForAnySystem(config)}\n{RemotingDefaults.QuietLog}\n{downing}";
        return Secrets.Hide(config).WithFallback(Parse(defaults)).WithFallback(Akka);
    }

    /// <summary>
    /// <see cref="ForRemoting"/>, and remoting that is on and listens at this member's <c>raft-address</c>, or at
    /// <c>harmony.peer.listen</c>. The configuration's own values take precedence.
    /// </summary>
    /// <param name="config">
    /// A <c>harmony</c> section, and an <c>akka</c> section if the defaults do not suffice.
    /// </param>
    /// <exception cref="ConfigurationProblemException">Settings are missing or wrong.</exception>
    public static Config ForActorSystem(Config config) =>
        ForRemoting(config).WithFallback(Parse(RemotingDefaults.ForOwnSystem(NodeSettings.From(config))));

    /// <summary>
    /// Creates an ActorSystem just for a node, named <c>harmony.cluster.actor-system</c> and configured by
    /// <see cref="ForActorSystem"/>. Unless the configuration sets <c>akka.loggers</c>, it logs to standard output. It
    /// limits remoting's messages about an unreachable member to one a minute.
    /// </summary>
    /// <remarks>
    /// The system keeps Akka.NET's serializers and remote deployment, for actors of your own.
    /// <c>NodeActorSystem.CreateAsync</c> makes one whose port accepts only HarmonyDB's protocol.
    /// </remarks>
    /// <param name="config">As for <see cref="ForActorSystem"/>.</param>
    /// <exception cref="ConfigurationProblemException">Settings are missing or wrong.</exception>
    public static ActorSystem CreateActorSystem(Config config) =>
        ActorSystem.Create(NodeSettings.From(config).ActorSystemName, ForActorSystem(config));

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
    /// <c>include "other.conf"</c> is looked for beside this file, then beside the including one, and must exist.
    /// </summary>
    /// <param name="path">The file: UTF-8, or UTF-16 or UTF-32 with a byte order mark.</param>
    /// <returns>What the file says, without defaults.</returns>
    /// <exception cref="ConfigurationProblemException">
    /// The file, or one it includes, cannot be read, is not HOCON, or exceeds a limit.
    /// </exception>
    public static Config Load(string path) => ReadFile(path).Config;

    /// <summary>
    /// Reads a file that configures a node and nothing else, as <c>harmony start</c> does: like <see cref="Load"/>,
    /// but settings outside the section <c>harmony</c> are rejected, since they would be ignored.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="overrides">
    /// Settings as <c>path=value</c>, applied in order after the file's substitutions. A value is plain text unless
    /// it begins with <c>[</c>, <c>{</c> or <c>"</c>; <c>[::1]:2379</c> is plain text too.
    /// </param>
    /// <param name="warn">Receives a sentence for each key that nothing reads.</param>
    /// <returns>What the file and the overrides say, without defaults.</returns>
    /// <exception cref="ConfigurationProblemException">
    /// As for <see cref="Load"/>, or a setting is misplaced.
    /// </exception>
    public static Config LoadForNode(string path, IEnumerable<string> overrides, Action<string> warn)
    {
        ArgumentNullException.ThrowIfNull(overrides);
        ArgumentNullException.ThrowIfNull(warn);
        void Warn(string warning) => warn(ConfigurationProblemException.Printable(warning));

        (string Given, string Hocon)[] settings = ParseOverrides(overrides);
        var problems = new List<string>();
        (Config config, HoconDocument document) = ReadFile(path);
        SettingNames.CheckOutside(config, document.SubstitutedPaths, problems, Warn);
        return Override(config, settings, problems, Warn);
    }

    /// <summary>Applies settings of the form <c>path=value</c>, as <see cref="LoadForNode"/> does.</summary>
    /// <param name="config">The configuration that they override.</param>
    /// <param name="overrides">The settings; a later one wins.</param>
    /// <param name="warn">Receives a sentence for each key that nothing reads.</param>
    /// <exception cref="ConfigurationProblemException">A setting is malformed or misplaced.</exception>
    internal static Config WithOverrides(Config config, IEnumerable<string> overrides, Action<string> warn)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(overrides);
        ArgumentNullException.ThrowIfNull(warn);
        return Override(
            config, ParseOverrides(overrides), [], warning => warn(ConfigurationProblemException.Printable(warning)));
    }

    private static (string Given, string Hocon)[] ParseOverrides(IEnumerable<string> overrides) =>
        [.. overrides.Select(setting => (setting, SettingOverride.ToHocon(setting)))];

    private static Config Override(
        Config config, (string Given, string Hocon)[] settings, List<string> problems, Action<string> warn)
    {
        foreach ((string given, string hocon) in settings)
        {
            // Without the value, which may be a key or a password.
            string path = given.Split('=')[0];
            Config overriding = Read($"The setting '{path}'", () => new HoconDocument().Read(new HoconSource(hocon)));
            SettingNames.CheckOutside(overriding, new HashSet<string>(), problems, warn);
            config = overriding.WithFallback(config);
        }

        return problems.Count == 0 ? config : throw new ConfigurationProblemException(problems);
    }

    private static (Config Config, HoconDocument Document) ReadFile(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        string fullPath = Path.GetFullPath(path);
        var files = new HoconFiles(fullPath);
        var document = new HoconDocument(files);
        return (Read($"The configuration file '{fullPath}'", () => document.Read(files.ReadMain())), document);
    }

    private static Config Read(string subject, Func<Config> read)
    {
        try
        {
            return Secrets.Hide(read());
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
