using System.Reflection;
using Akka.Configuration;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>
/// Gives the section <c>Harmony</c> and <c>ConnectionStrings:harmony</c> of the host's configuration to its databases.
/// Every key takes effect or is a problem, since one that is ignored can start an empty database in the wrong place.
/// </summary>
/// <remarks>No problem quotes the value of an unknown or contradicted key, which may be a secret.</remarks>
/// <param name="host">The host.</param>
/// <param name="given">The application's HOCON, which has the options that are set in code.</param>
/// <param name="databases">The databases. Their options get the keys that no code has set.</param>
internal sealed class HostKeys(HostConfiguration host, Config given, IReadOnlyList<HarmonyDbOptions> databases)
{
    /// <summary>The key at which .NET applications have their connection strings.</summary>
    public const string UsualKey = "ConnectionStrings:harmony";

    private readonly List<IConfigurationSection> _sections = [];
    private readonly List<(string? Database, string Key)> _places = [];
    private readonly List<(string? Database, string Key)> _emptyLists = [];

    /// <summary>The settings of the keys that the application's HOCON lacks.</summary>
    public Config Settings { get; private set; } = Config.Empty;

    /// <summary>The keys that only this has put into effect.</summary>
    public List<string> Added { get; } = [];

    /// <summary>The keys that are unknown, have a bad value or are contradicted, each with its remedy.</summary>
    public List<string> Problems { get; } = [];

    private Config InForce => given.SafeWithFallback(Settings);

    /// <summary>Reads all keys.</summary>
    /// <param name="passed">The sections that the application has passed to <c>WithHarmonyDb</c>.</param>
    /// <param name="hasOtherDatabases">Whether the host may have a database that is not among these.</param>
    public HostKeys Read(
        IReadOnlyList<(IConfigurationSection Section, HarmonyDbOptions Options)> passed, bool hasOtherDatabases)
    {
        _sections.AddRange(passed.Select(read => read.Section));
        foreach ((IConfigurationSection section, HarmonyDbOptions options) in passed)
        {
            Read(section, options);
            if (!section.Exists() && !IsAt(section, OptionsSection.Name) && !host.IsDevelopment)
            {
                Problems.Add($"The configuration has no section {section.Path}, which is passed to WithHarmonyDb. "
                    + "Correct the name, or add the section.");
            }
        }

        if (host.Root is not { } root)
        {
            return this;
        }

        IConfigurationSection own = root.GetSection(OptionsSection.Name);
        _sections.Add(own);
        HarmonyDbOptions? owner = passed.FirstOrDefault(read => IsAt(read.Section, own.Path)).Options
            ?? databases.FirstOrDefault(database => database.Name == own[nameof(database.Name)]);
        if (owner is not null || !hasOtherDatabases)
        {
            Read(own, owner);
        }

        ReadUsualKey(root[UsualKey]);
        RefuseLookalike(root.GetSection($"{OptionsSection.Name}Db"));
        return this;
    }

    /// <summary>What is wrong with the keys, given the settings that have resulted for a database.</summary>
    public IEnumerable<string> ProblemsOf(DatabaseSetup setup)
    {
        NodeSettings settings = setup.Settings;
        if (settings.IsTemporary)
        {
            return
                from section in _sections
                let key = section.GetSection(nameof(HarmonyDbOptions.Temporary))
                where host.IsProduction && SettingValues.ParseSwitch(key.Value ?? "") == true
                select $"{key.Path} is set, and the host's environment is Production. The database would start empty, "
                    + "and be deleted when it stops. Remove the key, or give a test another environment.";
        }

        bool isAlone = setup is { IsConnected: false, Contacts: [] } && !settings.Discovery.IsOn
            && settings.Members.Count == 1;
        string former = Path.GetFullPath(HostedDatabases.DefaultDirectoryOf(settings.DatabaseName));
        bool hidesData = HasData(former)
            && (setup.IsConnected || (setup.WhyDataless is null && !HasData(settings.DataDirectory)));
        return
        [
            .. from list in _emptyLists
               where isAlone && list.Database == settings.DatabaseName
               select $"{list.Key} is empty, so this node would serve a database of its own. List the members, or "
                   + "remove the key or its environment variable.",
            .. from place in _places
               where hidesData && place.Database == settings.DatabaseName
               select $"{place.Key} names another place than {former}, which has a database. To keep using that, "
                   + "remove the key. Otherwise move its data to the new place, or move the directory away.",
        ];
    }

    private static bool IsAt(IConfigurationSection section, string path) =>
        section.Path.Equals(path, StringComparison.OrdinalIgnoreCase);

    private static bool HasData(string directory) => File.Exists(Path.Combine(directory, "identity"));

    private static Dictionary<string, string> SettingsOf(Config config) =>
        config.GetValue("harmony") is { } section && section.IsObject()
            ? HoconText.Settings(section, revealsSecrets: true).ToDictionary()
            : [];

    private void Read(IConfigurationSection section, HarmonyDbOptions? owner)
    {
        _ = OptionsSection.Read(section, Problems);
        foreach (IConfigurationSection key in section.GetChildren())
        {
            if (OptionsSection.OptionOf(key) is not { } option)
            {
                Problems.AddRange(Unknown(key).Select(path =>
                    $"{path} is not an option of HarmonyDB. Correct it, or move it to another section. The options are "
                    + $"{string.Join(", ", OptionsSection.Keys)}."));
            }
            else if (OptionsSection.Parse(key, option) is { } value && !IsTakenOtherwise(key, option, owner))
            {
                Take(key, option, value, owner);
            }
        }
    }

    // Temporary is a default for all databases, and the application may copy a place to a named one.
    private bool IsTakenOtherwise(IConfigurationSection key, PropertyInfo option, HarmonyDbOptions? owner) =>
        option.Name == nameof(HarmonyDbOptions.Temporary)
        || ((owner is null || option.Name is nameof(owner.DataDirectory) or nameof(owner.ConnectionString))
            && databases.Any(other => other != owner && OptionsSection.IsInForce(key, other)));

    private void Take(IConfigurationSection key, PropertyInfo option, object value, HarmonyDbOptions? owner)
    {
        if (owner is null)
        {
            Problems.Add($"{key.Path} has no effect, since no database reads its section. Pass the section to the "
                + "WithHarmonyDb of a named database, or remove the key.");
        }
        else if (value is string[] { Length: 0 })
        {
            _emptyLists.Add((owner.Name, key.Path));
        }
        else if (option.Name == nameof(owner.ConnectionString))
        {
            TakeString(key.Path, (string)value, owner);
        }
        else if (option.Name != nameof(owner.Hocon) && OptionsSection.IsOverridden(key, option, owner))
        {
            Problems.Add(
                $"{key.Path} has no effect, since the code sets another {option.Name}. Remove one of the two.");
        }
        else
        {
            TakeOption(key, option, value, owner);
        }
    }

    private void TakeOption(IConfigurationSection key, PropertyInfo option, object value, HarmonyDbOptions owner)
    {
        var alone = new HarmonyDbOptions { Name = owner.Name };
        option.SetValue(alone, value);
        Config settings;
        try
        {
            settings = alone.ToConfig();
        }
        catch (ConfigurationProblemException e)
        {
            Problems.Add($"{key.Path}: {e.Message}");
            return;
        }

        (Dictionary<string, string> wanted, Dictionary<string, string> present) =
            (SettingsOf(settings), SettingsOf(InForce));
        Problems.AddRange(
            from setting in wanted
            where present.TryGetValue(setting.Key, out string? other) && other != setting.Value
            select $"{key.Path} has no effect on harmony.{setting.Key}, which is also set elsewhere. Remove one.");
        if (wanted.Count > 0 ? !wanted.Keys.All(present.ContainsKey) : !OptionsSection.IsInForce(key, owner))
        {
            option.SetValue(owner, value);
            Settings = Settings.SafeWithFallback(settings);
            Added.Add(key.Path);
        }

        if (option.Name == nameof(owner.DataDirectory))
        {
            _places.Add((owner.Name, key.Path));
        }
    }

    // Returns whether the string was new. Code may have extended it, as with a password.
    private bool TakeString(string key, string text, HarmonyDbOptions owner)
    {
        if (!InForce.HasPath($"{HarmonyDbOptions.SectionOf(owner.Name)}.{ConnectionStrings.Key}"))
        {
            var alone = new HarmonyDbOptions { Name = owner.Name, ConnectionString = text };
            Settings = Settings.SafeWithFallback(alone.ToConfig());
            Added.Add(key);
            return true;
        }

        if (ConnectionStrings.Of(InForce, owner.Name) is { } used && !ConnectionStrings.Extends(used, text))
        {
            Problems.Add($"{key} has no effect, since {HostedDatabases.Describe(owner.Name)} has another connection "
                + "string: in code, in HOCON or in Harmony:ConnectionString. Remove one of the two.");
        }

        return false;
    }

    private void ReadUsualKey(string? text)
    {
        // The unnamed database beside a connected one is embedded on purpose.
        if (text is [_, ..]
            && databases.FirstOrDefault(database => database.Name is null) is { } unnamed
            && !DatabaseSetup.NamesIn(InForce).Any(
                name => ConnectionStrings.Extends(ConnectionStrings.Of(InForce, name), text))
            && TakeString(UsualKey, text, unnamed))
        {
            _places.Add((null, UsualKey));
        }
    }

    // The application may read a section of that name itself.
    private void RefuseLookalike(IConfigurationSection section)
    {
        if (!_sections.Exists(read => IsAt(read, section.Path))
            && section.GetChildren().FirstOrDefault(IsUnusedOption) is { } unused)
        {
            Problems.Add($"{unused.Path} has no effect, since the section is named {OptionsSection.Name}. Rename it.");
        }

        bool IsUnusedOption(IConfigurationSection key) => OptionsSection.OptionOf(key) is not null
            && !databases.Any(database => OptionsSection.IsInForce(key, database));
    }

    private IEnumerable<string> Unknown(IConfigurationSection key)
    {
        if (_sections.Exists(read => IsAt(read, key.Path)) || IsInHocon(key))
        {
            return [];
        }

        return key.Value is [_, ..] ? [key.Path] : key.GetChildren().SelectMany(Unknown);
    }

    // Akka.Hosting's AddHocon converts a section in this way.
    private bool IsInHocon(IConfigurationSection key) =>
        given.GetValue(key.Path.ToLowerInvariant().Replace(':', '.').Replace('_', '-')) is { } value
        && (key.Value is null ? value.IsArray() : key.Value == Secrets.Reveal(value));
}
