using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;
using HarmonyDB.Node;

namespace HarmonyDB.Hosting;

/// <summary>Finds all that is wrong with the databases of a host, so that its start reports it at once.</summary>
/// <param name="databases">The databases.</param>
/// <param name="added">Their options.</param>
internal sealed class StartChecks(HostedDatabases databases, IReadOnlyList<HarmonyDbOptions> added)
{
    private readonly List<(string? Name, string User)> _required = [];
    private readonly List<(string? Name, string Problem)> _ifConnected = [];

    /// <summary>The problems that were found while the databases were added.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>The databases whose directory is only the default.</summary>
    public List<string?> Unplaced { get; } = [];

    /// <summary>Whether <c>WithHarmonyLease</c> was called.</summary>
    public bool HasLease { get; set; }

    /// <summary>The problem of a name that two databases have.</summary>
    public static string AddedTwice(string? name) =>
        $"The host adds {HostedDatabases.Describe(name)} twice. Remove one call of WithHarmonyDb or AddHarmonyDb, or "
        + "give each database its own HarmonyDbOptions.Name.";

    /// <summary>Reports a problem at the start, unless a database was added by then.</summary>
    /// <param name="name">The database.</param>
    /// <param name="user">The call that needs it.</param>
    public void Require(string? name, string user) => _required.Add((name, user));

    /// <summary>Reports a problem at the start if a database has a connection string in force.</summary>
    public void RefuseConnected(string? name, string problem) => _ifConnected.Add((name, problem));

    /// <summary>Logs the warnings, and returns the problems. The system's settings must be complete.</summary>
    public string[] Run(
        ExtendedActorSystem system, HostConfiguration host, HostKeys keys, HarmonyDbHostOptions? hostOptions)
    {
        List<string> leaseProblems = [];
        if (HasLease)
        {
            Config section = system.Settings.Config.GetConfig(HarmonyLease.ConfigPath);
            var lease = HarmonyLeaseSettings.From(section, $"{HarmonyLease.ConfigPath}.", leaseProblems);
            Require(lease.Database, "WithHarmonyLease");
        }

        DatabaseSetup[] setups = [.. databases.Names.Select(name => DatabaseSetup.From(system, name))];
        var conflicts = new SettingConflicts(
            system,
            Array.FindAll(setups, setup => databases.Defaults.Embedded.Contains(setup.Settings.DatabaseName)));
        Array.ForEach([.. conflicts.Warnings(), .. DatabaseConflicts.Warnings(setups)], host.Warn);
        host.WarnOfMissingServices();
        bool hasOwnSystem = hostOptions?.Configuration is not null;
        IEnumerable<string> problems =
        [
            .. Problems,
            .. keys.Problems,
            .. setups.SelectMany(keys.ProblemsOf),
            .. from setup in setups
               where setup is { WhyDataless: null, Settings.IsTemporary: false } && !host.IsDevelopment
                   && Unplaced.Contains(setup.Settings.DatabaseName) && !Directory.Exists(setup.Settings.DataDirectory)
               select LacksPlace(setup.Settings.DatabaseName, setup.Settings.DataDirectory),
            .. leaseProblems,
            .. ConnectionProblems(hostOptions, setups),
            .. hasOwnSystem && databases.Names.Contains(null) ? [AddedTwice(null)] : Array.Empty<string>(),
            .. from need in _required
               where !databases.Names.Contains(need.Name)
               select $"{need.User} needs {HostedDatabases.Describe(need.Name)}. Add it with WithHarmonyDb.",
            .. setups.SelectMany(setup => NodeRequirements.ProblemsOf(system, setup)),
            .. DatabaseConflicts.Problems(setups, databases.Deciders),
            .. conflicts.Problems(),
            .. databases.Plugins.Problems(system.Settings.Config),
        ];
        return [.. problems.Distinct()];
    }

    private static string LacksPlace(string? name, string directory)
    {
        string keys = name is null
            ? " Or set one of the environment variables Harmony__DataDirectory and ConnectionStrings__harmony."
            : "";
        return $"No data directory and no connection string is set for {HostedDatabases.Describe(name)}, and "
            + $"{directory} does not exist. Outside the environment Development, a new database needs a place that you "
            + $"have named. In WithHarmonyDb, set db.DataDirectory = \"{HostedDatabases.DefaultDirectoryOf(name)}\", "
            + $"or a path on a durable disk.{keys}";
    }

    private IEnumerable<string> ConnectionProblems(HarmonyDbHostOptions? hostOptions, DatabaseSetup[] setups)
    {
        if (hostOptions is { Configuration: null, RequiresConnectionString: true })
        {
            yield return "AddHarmonyDb has a connection string, but WithHarmonyDb adds the databases. Move it there.";
        }

        foreach ((HarmonyDbOptions options, DatabaseSetup setup) in added.Zip(setups))
        {
            if (options.RequiresConnectionString && !setup.IsConnected && !setup.Settings.IsTemporary)
            {
                yield return HostedDatabases.LacksConnectionString(options.Name);
            }

            foreach (var refusal in _ifConnected.Where(refusal => setup.IsConnected && refusal.Name == options.Name))
            {
                yield return refusal.Problem;
            }
        }
    }
}
