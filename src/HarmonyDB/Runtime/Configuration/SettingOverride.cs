using System.Text.RegularExpressions;

namespace HarmonyDB.Configuration;

/// <summary>A setting given as <c>path=value</c>, as on a command line.</summary>
internal static partial class SettingOverride
{
    /// <summary>Translates it into HOCON. The value is quoted unless it is a list, an object or quoted.</summary>
    /// <exception cref="ConfigurationProblemException">It has no path or no equals sign.</exception>
    public static string ToHocon(string setting)
    {
        if (setting.Split('=', 2, StringSplitOptions.TrimEntries) is not [string path, string value]
            || !PathPattern().IsMatch(path))
        {
            // Without the rest, which may be a key or a password.
            string start = setting.Split('=', ':', ' ')[0];
            throw new ConfigurationProblemException($"The setting '{start}' is not of the form path=value.");
        }

        bool isHocon = value is ['[' or '{' or '"', ..] && !Ipv6Pattern().IsMatch(value);
        string escaped = value.Replace(@"\", @"\\").Replace("\"", "\\\"").Replace("\n", @"\n");
        return isHocon ? $"{path}={value}" : $"{path}=\"{escaped}\"";
    }

    [GeneratedRegex(@"^[A-Za-z0-9._-]+\z")]
    private static partial Regex PathPattern();

    // No list begins like this, since an unquoted item cannot contain a colon.
    [GeneratedRegex(@"^\[[0-9A-Fa-f]*:")]
    private static partial Regex Ipv6Pattern();
}
