using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Remote.Transport.DotNetty;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Configuration;

/// <summary>
/// How one database runs in an ActorSystem. If its settings do not name the node, the system decides: its name and
/// address are the node's, and its Akka.Cluster roles, or the list of members, say whether the node holds data.
/// </summary>
/// <param name="Settings">The settings. Those with problems have stand-ins.</param>
/// <param name="Problems">What is wrong, each with its remedy.</param>
internal sealed partial record DatabaseSetup(NodeSettings Settings, IReadOnlyList<string> Problems)
{
    /// <summary>The section that has one section like <c>harmony</c> for each named database.</summary>
    public const string Databases = "harmony.databases";

    /// <summary>Why the node holds no data; null if it does.</summary>
    public string? WhyDataless { get; private init; }

    /// <summary>The servers of its connection string; null if the members are reached otherwise.</summary>
    public EtcdClientOptions? Servers { get; private init; }

    /// <summary>Whether it has a connection string that is in force.</summary>
    public bool IsConnected => Servers is not null;

    /// <summary>Whether the application has set <c>min-pool-threads</c>, be it to the default value.</summary>
    public bool SetsMinPoolThreads { get; private init; }

    /// <summary>The addresses of the listed members. Empty if they are found through Akka.Cluster.</summary>
    public IReadOnlyList<string> Contacts { get; private init; } = [];

    /// <summary>Reads the setup of a database; null is the unnamed one.</summary>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    public static DatabaseSetup From(ExtendedActorSystem system, string? database)
    {
        if (ProblemOfName(database) is { } problem)
        {
            throw new ArgumentException(problem, nameof(database));
        }

        Secrets.Hide(system.Settings.Config);
        Config given = database is null ? system.Settings.Config : SectionOf(system.Settings.Config, database);
        Config config = given.WithFallback(HarmonyConfig.Reference);
        var reader = new SettingsReader(config)
        {
            ConfigureArchive = ArchiveSetup.Of(system, database),
            SslSetup = SslSetupOf(system),
            HasRemoting = system.Provider.DefaultAddress.Host is not null,
        };
        SettingNames.Check(given, reader.Problems);
        IReadOnlyList<MemberSettings> listed = reader.Members("harmony.cluster.members");
        bool followsCluster = reader.Switch("harmony.cluster.members-from-akka-cluster");
        bool findsMembers = listed.Count == 0 && system.Settings.HasCluster && !reader.Switch("harmony.temporary");
        bool namesNode = reader.Text("harmony.name").Length > 0 || (followsCluster && listed.Count > 0);
        DatabaseSetup setup = ConnectionStrings.IsInForce(config) ? Connected(system, config, reader)
            : namesNode ? new DatabaseSetup(NodeSettings.Read(reader), reader.Problems)
            : Automatic(system, config, reader, listed, followsCluster || findsMembers);
        return setup with
        {
            Settings = setup.Settings with { DatabaseName = database },
            Problems = [.. setup.Problems.Distinct()],
            SetsMinPoolThreads = IsSetByApplication(config, "harmony.min-pool-threads"),
        };
    }

    /// <summary>A system's TLS from code; null if it has none.</summary>
    public static DotNettySslSetup? SslSetupOf(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } setup ? setup.Value : null;

    /// <summary>Why a text cannot name a database; null if it can.</summary>
    public static string? ProblemOfName(string? database) => database is null || NamePattern().IsMatch(database)
        ? null
        : $"\"{database}\" cannot name a database. Use 1 to 32 letters, digits, '-' and '_'.";

    /// <summary>
    /// A text that names settings under <c>harmony</c>, with the paths that they have for this database.
    /// </summary>
    public string WithOwnPaths(string text) =>
        Settings.DatabaseName is { } name ? SettingPattern().Replace(text, $"{Databases}.{name}.") : text;

    // The defaults may be among the system's fallbacks. A merge keeps their elements, so identity tells them apart.
    private static bool IsSetByApplication(Config config, string path) =>
        config.GetValue(path)?.Values is [var element, ..]
        && !ReferenceEquals(element, HarmonyConfig.Reference.GetValue(path).Values[0]);

    private static DatabaseSetup Connected(ActorSystem system, Config config, SettingsReader given)
    {
        EtcdClientOptions servers = ConnectedSettings.Read(config, given);

        // Stand-ins for a member's settings. No port of this process leads to the database, so none is insecure.
        Config derived = HarmonyConfig.Parse($$"""
            harmony {
              name = local, data-dir = unused, archive.url = off, backup.dir = off, server.insecure = on
              cluster {
                actor-system = "{{system.Name}}", members-from-akka-cluster = off, join = off
                members = [{ name = local, raft-address = "localhost:4053" }]
              }
            }
            """);
        var reader = new SettingsReader(derived.WithFallback(config));
        reader.Problems.AddRange(given.Problems);
        reader.Warnings.AddRange(given.Warnings);
        return new DatabaseSetup(NodeSettings.Read(reader), reader.Problems)
        {
            WhyDataless = "it has a connection string",
            Servers = servers,
        };
    }

    private static DatabaseSetup Automatic(
        ExtendedActorSystem system, Config config, SettingsReader given, IReadOnlyList<MemberSettings> listed,
        bool followsCluster)
    {
        Address own = system.Provider.DefaultAddress;
        string address = own.Host is null ? "localhost:4053" : PeerAddress.Normalize($"{own.Host}:{own.Port}");
        string role = given.Text("harmony.cluster.role");
        MemberSettings? self = own.Host is null && listed.Count > 0
            ? listed[0]
            : listed.FirstOrDefault(member => PeerAddress.AreSame(member.RaftAddress, address));
        string? whyDataless =
            listed.Count > 0 && self is null ? $"its address {address} is not among harmony.cluster.members"
            : followsCluster && system.Settings.HasCluster && !given.Texts("akka.cluster.roles").Contains(role)
                ? $"akka.cluster.roles lacks \"{role}\""
                : null;
        Config derived = HarmonyConfig.Parse($$"""
            harmony {
              name = {{HoconText.Quote(self?.Name ?? "local")}}
              {{(whyDataless is null ? "" : "data-dir = unused, cluster.join = off")}}
              cluster {
                actor-system = "{{system.Name}}"
                members-from-akka-cluster = {{followsCluster}}
                {{(self is null ? $$"""members = [{ name = local, raft-address = "{{address}}"}]""" : "")}}
              }
            }
            """);
        var reader = new SettingsReader(derived.WithFallback(config))
        {
            ConfigureArchive = given.ConfigureArchive,
            SslSetup = given.SslSetup,
            HasRemoting = given.HasRemoting,
        };
        reader.Problems.AddRange(given.Problems);
        return new DatabaseSetup(NodeSettings.Read(reader), reader.Problems)
        {
            WhyDataless = whyDataless,
            Contacts = [.. listed.Select(member => member.RaftAddress)],
        };
    }

    /// <summary>The named databases that have a section.</summary>
    public static string[] NamesIn(Config config) =>
        [.. config.GetValue(Databases)?.GetObject()?.Items.Keys.Where(name => ProblemOfName(name) is null) ?? []];

    /// <summary>A named database's settings under <c>harmony</c>. It inherits only those of the process.</summary>
    public static Config SectionOf(Config config, string database)
    {
        HoconValue? section = config.GetValue($"{Databases}.{database}");
        Config own = (section?.AtKey("harmony") ?? Config.Empty)
            .WithFallback(config.GetValue("akka")?.AtKey("akka") ?? Config.Empty);
        foreach (string shared in (string[])["peer", "transport", "min-pool-threads"])
        {
            own = own.WithFallback(
                config.GetValue($"harmony.{shared}")?.AtKey(shared).Root.AtKey("harmony") ?? Config.Empty);
        }

        return own;
    }

    [GeneratedRegex(@"^[A-Za-z0-9_-]{1,32}\z")]
    private static partial Regex NamePattern();

    [GeneratedRegex(@"\bharmony\.(?=[a-z])(?!peer\b|transport\b|databases\b)")]
    private static partial Regex SettingPattern();
}
