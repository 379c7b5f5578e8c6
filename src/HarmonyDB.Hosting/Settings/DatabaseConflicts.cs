using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>Finds the settings of one node's databases that do not fit together, each with its remedy.</summary>
internal static class DatabaseConflicts
{
    public static IEnumerable<string> Problems(DatabaseSetup[] setups, string?[] deciders) =>
    [
        .. from setup in setups
           where setup is { WhyDataless: null, Settings: { IsTemporary: false, DataDirectory.Length: > 0 } }
           group $"{HarmonyDbOptions.SectionOf(setup.Settings.DatabaseName)}.data-dir"
               by Path.TrimEndingDirectorySeparator(setup.Settings.DataDirectory) into same
           where same.Count() > 1
           select $"{string.Join(" and ", same)} are the same, {same.Key}. Give each database its own directory.",
        .. from setup in setups
           where setup.Settings.Archive is not null
           group NameOf(setup) by setup.Settings.Archive!.Store ?? PlaceOf(setup.Settings.Archive.Url) into same
           where same.Count() > 1
           select $"There is one archive for {string.Join(" and ", same)}, and it can serve only one of them. Give "
               + "each its own URL, such as a prefix with its name.",
        .. from other in deciders.Skip(1)
           select $"DecidesSplitBrain is set for {HostedDatabases.Describe(deciders[0])} and "
               + $"{HostedDatabases.Describe(other)}. Two quorums can be on opposite sides, so choose one.",
        .. from setup in setups
           where setup.Contacts.Count > 0 && deciders.Contains(setup.Settings.DatabaseName)
           select $"DecidesSplitBrain is set for {NameOf(setup)}, which has a list of members. Remove one of the two.",
        .. from setup in setups
           where setup.IsConnected && deciders.Contains(setup.Settings.DatabaseName)
           select $"DecidesSplitBrain is set for {NameOf(setup)}, which has a connection string: its members are "
               + "outside this Akka.Cluster. Remove DecidesSplitBrain.",
    ];

    public static IEnumerable<string> Warnings(DatabaseSetup[] setups) =>
    [
        .. from setup in setups
           let directory = Path.GetFullPath(HostedDatabases.DefaultDirectoryOf(setup.Settings.DatabaseName))
           where setup.IsConnected && Directory.Exists(directory)
           select $"There is a connection string for {NameOf(setup)}, so the data in {directory} is not used. Move it "
               + "to the servers (docs/guide/connection-string.md), or remove the directory.",
        .. from archived in setups.Where(setup => setup.Settings.Archive is not null).Take(1)
           from setup in setups
           where setup is { IsConnected: false, Settings: { Archive: null, IsTemporary: false } }
           select $"There is no archive for {NameOf(setup)}, and that of {NameOf(archived)} does not include it. Call "
               + "WithHarmonyArchive for each database.",
    ];

    private static string NameOf(DatabaseSetup setup) => HostedDatabases.Describe(setup.Settings.DatabaseName);

    private static object PlaceOf(string? url) =>
        (Uri.TryCreate(new Uri(Path.GetFullPath("./")), url, out Uri? place) ? $"{place}" : $"{url}").TrimEnd('/');
}
