using Akka.Configuration;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>The setting that comes from the host's configuration, where a test can set it for an application.</summary>
internal static class HostConfiguration
{
    /// <summary><c>Harmony:Temporary</c> as a default for a database. The value is checked with all others.</summary>
    public static Config DefaultsOf(IConfiguration? configuration, string? database) =>
        configuration?["Harmony:Temporary"] is [_, ..] value
            ? HarmonyConfig.Parse($"{HarmonyDbOptions.SectionOf(database)}.temporary = {HarmonyDbOptions.Quote(value)}")
            : Config.Empty;
}
