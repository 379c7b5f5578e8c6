using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Hosting.Logging;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;
using HarmonyDB.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>
/// The databases that <c>WithHarmonyDb</c> added to one ActorSystem: checks them together, and starts them.
/// </summary>
internal sealed class HostedDatabases : Setup, IExtension
{
    private static readonly TimeSpan TerminateTimeout = TimeSpan.FromSeconds(10);

    private readonly AkkaConfigurationBuilder _builder;
    private readonly List<HarmonyDbOptions> _databases = [];
    private readonly List<(IConfigurationSection Section, HarmonyDbOptions Options)> _sections = [];
    private readonly List<string> _problems = [];
    private readonly List<(string? Name, string User)> _required = [];
    private readonly List<(string? Name, string Problem)> _ifConnected = [];
    private readonly Lock _preparing = new();
    private bool _isPrepared;
    private bool _hasLease;

    private HostedDatabases(AkkaConfigurationBuilder builder)
    {
        _builder = builder;
        Defaults = new SystemSettings(builder);
        var setup = new HostSetup(Prepare, ShutdownOrder.StopDatabases) { CompactionCause = Compaction.CauseOf };
        var starter = new LastBuilderStep(
            typeof(Starter), () => Defaults.Apply([.. Deciders.Union(Names)]));
        builder.AddSetup(this).AddSetup(setup).WithExtensions(starter);
    }

    /// <summary>The defaults in the <c>akka</c> section.</summary>
    public SystemSettings Defaults { get; }

    /// <summary>The names of the databases; null is the unnamed one.</summary>
    public IReadOnlyList<string?> Names => [.. _databases.Select(database => database.Name)];

    /// <summary>The databases whose history is compacted in the mode <c>auto</c>.</summary>
    public DefaultCompaction Compaction { get; } = new();

    /// <summary>The check of Akka.Persistence's default plugins.</summary>
    public DefaultPlugins Plugins { get; } = new();

    private string?[] Deciders => [.. _databases.Where(options => options.DecidesSplitBrain).Select(o => o.Name)];

    /// <summary>Those of a builder.</summary>
    public static HostedDatabases Of(AkkaConfigurationBuilder builder) =>
        builder.Setups.OfType<HostedDatabases>().FirstOrDefault() ?? new HostedDatabases(builder);

    /// <summary>Those of a system; null if <c>WithHarmonyDb</c> was not called.</summary>
    public static HostedDatabases? Of(ActorSystem system) => SetupOf<HostedDatabases>(system);

    /// <summary>A database's name, for messages.</summary>
    public static string Describe(string? name) => name is null ? "the unnamed database" : $"the database \"{name}\"";

    /// <summary>Where an embedded database is, unless its settings say otherwise.</summary>
    public static string DefaultDirectoryOf(string? name) => name is null ? "harmony-data" : $"harmony-data-{name}";

    /// <summary>The problem of a database that requires a connection string, and has none.</summary>
    public static string LacksConnectionString(string? name) =>
        $"A connection string is required for {Describe(name)}, and none is set. Set the key or the environment "
        + "variable that RequireConnectionString is given, such as ConnectionStrings__harmony. In a test, set "
        + "Harmony:Temporary.";

    /// <summary>Adds the host's connection string below the application's settings, before the system exists.</summary>
    public void AddDefaultsOf(HostConfiguration host)
    {
        if (ConnectionOf(host) is { IsEmpty: false } connection)
        {
            _builder.AddHocon(connection, HoconAddMode.Append);
        }
    }

    /// <summary>Reads a database's options. Bad values and unused keys are reported at the start.</summary>
    public HarmonyDbOptions Read(IConfigurationSection section)
    {
        _sections.Add((section, OptionsSection.Read(section, _problems)));
        return _sections[^1].Options;
    }

    /// <summary>Adds a database. What is wrong with it is reported at the start, with all other problems.</summary>
    public void Add(HarmonyDbOptions options)
    {
        string? name = options.Name;
        if ((DatabaseSetup.ProblemOfName(name) ?? (Names.Contains(name) ? AddedTwice(name) : null)) is { } problem)
        {
            _problems.Add(problem);
            return;
        }

        try
        {
            _builder.AddHocon(options.ToConfig(), HoconAddMode.Prepend);
        }
        catch (ConfigurationProblemException e)
        {
            _problems.Add($"HarmonyDbOptions.Hocon of {Describe(name)}: {e.Message}");
        }

        if (options.ClusterKey is { } key && _databases.Exists(other => (other.ClusterKey ?? key) != key))
        {
            _problems.Add("The databases have different values of ClusterKey, but share one port. Set it once.");
        }

        _databases.Add(options);
        Defaults.AddDatabase();
        _builder.WithHealthCheck(
            name is null ? "akka.harmonydb" : $"akka.harmonydb.{name}",
            (system, _, cancellationToken) =>
            {
                OpenDatabase open = DatabaseRegistry.Open(system, name, null);
                string? warning = DeciderCheck.ProblemOf(system);
                return new HarmonyDbHealthCheck(open.Database, open.Shortage.Describe) { Warning = warning }
                    .CheckHealthAsync(new HealthCheckContext(), cancellationToken);
            },
            tags: ["akka", "harmonydb", "ready"]);
    }

    /// <summary>Reports a problem at the start, unless a database was added by then.</summary>
    /// <param name="name">The database.</param>
    /// <param name="user">The call that needs it.</param>
    public void Require(string? name, string user) => _required.Add((name, user));

    /// <summary>Whether a database's options rule out that it is embedded.</summary>
    public bool RequiresConnectionString(string? name) =>
        _databases.Exists(options => options.Name == name && options.RequiresConnectionString);

    /// <summary>Reports a problem at the start if a database has a connection string in force.</summary>
    public void RefuseConnected(string? name, string problem) => _ifConnected.Add((name, problem));

    /// <summary>Adds the lease's defaults. Its settings are checked at the start.</summary>
    public void AddLease()
    {
        _hasLease = true;
        Defaults.Add(HarmonyLease.DefaultHocon);
    }

    private static string AddedTwice(string? name) =>
        $"The host adds {Describe(name)} twice. Remove one call of WithHarmonyDb or AddHarmonyDb, or give each "
        + "database its own HarmonyDbOptions.Name.";

    private static T? SetupOf<T>(ActorSystem system)
        where T : Setup => system.Settings.Setup.Get<T>() is { HasValue: true } setup ? setup.Value : null;

    private static T? ServiceOf<T>(ActorSystem system)
        where T : class => ServiceOf(system, typeof(T)) as T;

    private static object? ServiceOf(ActorSystem system, Type type) =>
        SetupOf<DependencyResolverSetup>(system)?.DependencyResolver.GetService(type);

    // The section Harmony may hold the options of a named database.
    private Config ConnectionOf(HostConfiguration host) =>
        Names.Contains(null) && !_sections.Exists(read => read.Options.Name is not null
            && read.Section.Path.Equals(OptionsSection.Name, StringComparison.OrdinalIgnoreCase))
            ? ConnectionStrings.ToConfig(host.ConnectionString)
            : Config.Empty;

    private IEnumerable<string> ConnectionProblems(ExtendedActorSystem system, DatabaseSetup[] setups)
    {
        if (ServiceOf<HarmonyDbHostOptions>(system) is { Configuration: null, RequiresConnectionString: true })
        {
            yield return "AddHarmonyDb has a connection string, but WithHarmonyDb adds the databases. Move it there.";
        }

        foreach ((HarmonyDbOptions options, DatabaseSetup setup) in _databases.Zip(setups))
        {
            if (options.RequiresConnectionString && !setup.IsConnected && !setup.Settings.IsTemporary)
            {
                yield return LacksConnectionString(options.Name);
            }

            if (setup.IsConnected && Defaults.Embedded.Contains(options.Name)
                && system.Provider.DefaultAddress.Host is not null)
            {
                // Alone: the defaults of an embedded database cause other problems, whose remedies would mislead.
                throw new ConfigurationProblemException(
                    "Harmony:ConnectionString is set, but remoting was configured for an embedded database before it "
                    + "could be read. Pass the configuration: WithHarmonyDb(builder.Configuration).");
            }

            foreach (var refusal in _ifConnected.Where(refusal => setup.IsConnected && refusal.Name == options.Name))
            {
                yield return refusal.Problem;
            }
        }
    }

    private ILoggerFactory? Prepare(ExtendedActorSystem system)
    {
        lock (_preparing)
        {
            if (!_isPrepared && ProblemsOf(system) is [_, ..] problems)
            {
                throw new ConfigurationProblemException(problems);
            }

            _isPrepared = true;
            ILoggerFactory? given = SetupOf<LoggerFactorySetup>(system)?.LoggerFactory;
            if (given is not null && given != ServiceOf(system, typeof(ILoggerFactory)))
            {
                return given;
            }

            return HostLoggers.Of(type => ServiceOf(system, type), () => system) as HostLoggers ?? given;
        }
    }

    private string[] ProblemsOf(ExtendedActorSystem system)
    {
        if (!Defaults.AreApplied)
        {
            return ["This version of Akka.Hosting has not taken HarmonyDB's settings. Upgrade HarmonyDB, or use "
                + $"Akka.Hosting {AkkaChanges.TestedVersion}."];
        }

        var host = new HostConfiguration(type => ServiceOf(system, type), () => system);

        // Only now, so that they rank below all of the application's settings, in whatever order those were added.
        if (ConnectionOf(host) is { IsEmpty: false } connection)
        {
            system.Settings.InjectTopLevelFallback(connection);
        }

        foreach (string? name in Names)
        {
            string directory =
                ConnectionStrings.Of(system.Settings.Config, name) is null ? DefaultDirectoryOf(name) : "";
            system.Settings.InjectTopLevelFallback(HarmonyConfig.Parse($$"""
                {{HarmonyDbOptions.SectionOf(name)}} {
                  data-dir = "{{directory}}"
                  cluster.actor-system = "{{system.Name}}"
                }
                """).WithFallback(host.DefaultsOf(name)));
        }

        Compaction.Apply(system);
        List<string> leaseProblems = [];
        if (_hasLease)
        {
            Config section = system.Settings.Config.GetConfig(HarmonyLease.ConfigPath);
            var lease = HarmonyLeaseSettings.From(section, $"{HarmonyLease.ConfigPath}.", leaseProblems);
            Require(lease.Database, "WithHarmonyLease");
        }

        DatabaseSetup[] setups = [.. Names.Select(name => DatabaseSetup.From(system, name))];
        var conflicts = new SettingConflicts(
            system, Array.FindAll(setups, setup => Defaults.Embedded.Contains(setup.Settings.DatabaseName)));
        Array.ForEach(setups, setup => host.WarnInProduction(setup.Settings));
        Array.ForEach(setups, setup => host.WarnOfUnusedString(setup.Settings, system.Settings.Config));
        Array.ForEach([.. conflicts.Warnings(), .. DatabaseConflicts.Warnings(setups)], host.Warn);
        Array.ForEach([.. Plugins.Warnings(system.Settings.Config)], host.Warn);
        host.WarnOfMissingServices();
        host.WarnOfUnusedKeys(system.Settings.Config, _databases, [.. _sections.Select(read => read.Section)]);
        _sections.ForEach(read => host.WarnOfEmptyMembers(read.Section, read.Options));
        bool hasOwnSystem = ServiceOf<HarmonyDbHostOptions>(system)?.Configuration is not null;
        IEnumerable<string> problems =
        [
            .. _problems,
            .. leaseProblems,
            .. ConnectionProblems(system, setups),
            .. hasOwnSystem && Names.Contains(null) ? [AddedTwice(null)] : Array.Empty<string>(),
            .. from need in _required
               where !Names.Contains(need.Name)
               select $"{need.User} needs {Describe(need.Name)}. Add it with WithHarmonyDb.",
            .. setups.SelectMany(setup => NodeRequirements.ProblemsOf(system, setup)),
            .. DatabaseConflicts.Problems(setups, Deciders),
            .. conflicts.Problems(),
        ];
        return [.. problems.Distinct()];
    }

    private HostedDatabases Start(ExtendedActorSystem system)
    {
        try
        {
            // First, since Akka.Cluster's own attempt to join has begun.
            if (Defaults.Embedded.Count > 0)
            {
                FirstSeed.Hold(system);
            }

            Prepare(system);
            ShutdownOrder.StopActorsFirst(system);
            if (!Defaults.HasOwnHook)
            {
                TimeSpan? deadline = _databases.Max(options => options.StopDeadline)
                    ?? ServiceOf<HarmonyDbHostOptions>(system)?.StopDeadline;
                ShutdownSignals.StopHost(system, type => ServiceOf(system, type), deadline);
            }

            foreach (HarmonyDbOptions options in _databases)
            {
                IHarmonyDb database = HarmonyDb.Connect(system, options.Name);
                ShutdownOrder.AfterActorsStop(system, HeldClaims.Of(database).StopAsync);
                if (database is HarmonyDb node && options.StopsHostOnFailure)
                {
                    HarmonyDbHostedService.StopOnFailure(node, ServiceOf<IHostApplicationLifetime>(system));
                }
            }

            return this;
        }
        catch
        {
            // The host never gets this system, and so cannot wait until it has freed its port and directories.
            system.Terminate().Wait(TerminateTimeout);
            throw;
        }
    }

    // An extension starts with the ActorSystem: before all of the application's actors, wherever those were added.
    private sealed class Starter : ExtensionIdProvider<HostedDatabases>
    {
        public override HostedDatabases CreateExtension(ExtendedActorSystem system) => Of(system)!.Start(system);
    }
}
