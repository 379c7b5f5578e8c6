using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting;

/// <summary>
/// The section <c>Harmony</c> of the host's configuration. Only <c>Temporary</c> and <c>ConnectionString</c> are read
/// without being asked for, so that a test or a deployment can set them for an application.
/// </summary>
/// <param name="serviceOf">Resolves a service of the host; null if there is none.</param>
/// <param name="system">Returns the system that gets the warnings if the host has no logging provider.</param>
internal sealed class HostConfiguration(Func<Type, object?> serviceOf, Func<Akka.Actor.ActorSystem?>? system = null)
{
    private const string TemporaryKey = $"{OptionsSection.Name}:Temporary";
    private const string ConnectionKey = $"{OptionsSection.Name}:ConnectionString";
    private const string UsualKey = "ConnectionStrings:harmony";

    private readonly IConfiguration? _root = serviceOf(typeof(IConfiguration)) as IConfiguration;

    /// <summary><c>Harmony:ConnectionString</c>; null if it is not set.</summary>
    public string? ConnectionString => _root?[ConnectionKey];

    /// <summary><c>Harmony:Temporary</c> as a default for a database. The value is checked with all others.</summary>
    public Config DefaultsOf(string? database) => _root?[TemporaryKey] is [_, ..] value
        ? HarmonyConfig.Parse($"{HarmonyDbOptions.SectionOf(database)}.temporary = {HoconText.Quote(value)}")
        : Config.Empty;

    /// <summary>Logs a warning to the host's loggers.</summary>
    public void Warn(string text) => HostLoggers.Of(serviceOf, () => system?.Invoke())?
        .CreateLogger("HarmonyDB").LogWarning("{Text}", ConfigurationProblemException.Printable(text));

    /// <summary>Warns if the setting has made a database temporary where the host does not seem to be a test.</summary>
    public void WarnInProduction(HarmonySettings settings)
    {
        if (settings.IsTemporary && _root?[TemporaryKey] is [_, ..]
            && serviceOf(typeof(IHostEnvironment)) is IHostEnvironment environment && environment.IsProduction())
        {
            Warn("Harmony:Temporary is set, and the host's environment is Production. The database starts empty, and "
                + "all its data is deleted when it stops. Remove the setting, or give a test another environment.");
        }
    }

    /// <summary>Warns if a database is embedded although <c>ConnectionStrings</c> has a string for it.</summary>
    /// <param name="settings">The database's settings.</param>
    /// <param name="hocon">The settings of the ActorSystem.</param>
    public void WarnOfUnusedString(HarmonySettings settings, Config hocon)
    {
        // A named database beside a connected one is embedded on purpose.
        if (settings is { IsTemporary: false, DatabaseName: null } && ConnectionStrings.Of(hocon) is null
            && _root?[UsualKey] is [_, ..] given
            && !DatabaseSetup.NamesIn(hocon).Any(name => ConnectionStrings.Of(hocon, name) == given))
        {
            Warn($"{UsualKey} is set, but it is not used: this application embeds its database. To use those servers, "
                + "pass the string to RequireConnectionString, or set Harmony:ConnectionString. Move existing data "
                + "first (docs/guide/connection-string.md).");
        }
    }

    /// <summary>Warns if nothing has registered the services, since the container's error names no remedy.</summary>
    public void WarnOfMissingServices()
    {
        if (serviceOf(typeof(IServiceProviderIsService)) is IServiceProviderIsService services
            && !services.IsService(typeof(IHarmonyDb)))
        {
            Warn("HarmonyDB's services are not registered, so IHarmonyDb, HarmonyCollections, HarmonyProjections and "
                + "the others cannot be resolved. Call builder.Services.AddHarmonyDb() before AddAkka, which does not "
                + "register them for a callback that returns nothing, such as akka => { ... }.");
        }
    }

    /// <summary>Warns of a list of members that is set to nothing, as by a template with an unset variable.</summary>
    public void WarnOfEmptyMembers(IConfigurationSection section, HarmonyDbOptions options)
    {
        if (options.Members.Count == 0 && section.GetSection(nameof(options.Members)) is { Value: not null } key)
        {
            Warn($"{key.Path} is empty. Unless Akka.Cluster or HOCON provides the members, this node serves a database "
                + "of its own. List the members, or remove the key or its environment variable.");
        }
    }

    /// <summary>Warns of keys whose values are in neither options nor HOCON. Values stay out of the log.</summary>
    /// <param name="hocon">The settings of the ActorSystem.</param>
    /// <param name="databases">The options in force.</param>
    /// <param name="sections">The sections that were passed to <c>WithHarmonyDb</c>.</param>
    public void WarnOfUnusedKeys(
        Config hocon, IReadOnlyList<HarmonyDbOptions> databases, IReadOnlyList<IConfigurationSection> sections)
    {
        foreach (IConfigurationSection missing in sections.Where(s => !s.Exists() && s.Path != OptionsSection.Name))
        {
            Warn($"The configuration has no section {missing.Path}, so WithHarmonyDb uses defaults. Check the name.");
        }

        if (_root?.GetSection($"{OptionsSection.Name}Db") is { } lookalike && lookalike.Exists()
            && sections.Any(section => !section.Exists() && section.Path == OptionsSection.Name))
        {
            Warn($"WithHarmonyDb reads the section {OptionsSection.Name}, and not {lookalike.Path}. Rename it.");
        }

        IConfigurationSection[] own = _root is null ? [] : [_root.GetSection(OptionsSection.Name)];
        string[] used =
            ConnectionStrings.Of(hocon) == ConnectionString ? [TemporaryKey, ConnectionKey] : [TemporaryKey];
        string[] unused = [.. own.Concat(sections)
            .SelectMany(section => section.GetChildren())
            .SelectMany(Unused)
            .Except(used, StringComparer.OrdinalIgnoreCase)];
        if (unused.Length > 0)
        {
            Warn($"These keys of the host's configuration had no effect on HarmonyDB: {string.Join(", ", unused)}. "
                + $"WithHarmonyDb(configuration) reads {string.Join(", ", OptionsSection.Keys)}; options that are set "
                + "in code take precedence. Move existing data before another DataDirectory takes effect.");
        }

        IEnumerable<string> Unused(IConfigurationSection key) =>
            databases.Any(options => OptionsSection.IsInForce(key, options)) || IsIn(hocon, key) ? []
            : key.Value is [_, ..] ? [key.Path]
            : key.GetChildren().SelectMany(Unused);
    }

    // Akka.Hosting's AddHocon converts a section in this way.
    private static bool IsIn(Config hocon, IConfigurationSection key) =>
        hocon.GetValue(key.Path.ToLowerInvariant().Replace(':', '.').Replace('_', '-')) is { } value
        && (key.Value is null ? value.IsArray() : key.Value == Secrets.Reveal(value));
}
