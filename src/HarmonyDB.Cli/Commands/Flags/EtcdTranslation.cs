using System.Text;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>The settings that etcd's flags stand for.</summary>
internal sealed class EtcdTranslation
{
    private readonly StringBuilder _hocon = new();
    private readonly List<(string Setting, string Source)> _sources = [];

    private EtcdTranslation(EtcdFlagValues flags)
    {
        Flags = flags;
    }

    public EtcdFlagValues Flags { get; }

    public Config Config => HarmonyConfig.Parse(_hocon.ToString());

    /// <param name="flags">The flags; receives notes.</param>
    /// <param name="directorySuffix">Follows the member's name in that of the default data directory.</param>
    /// <exception cref="ConfigurationProblemException">Flags are malformed or cannot be honoured.</exception>
    public static EtcdTranslation Of(EtcdFlagValues flags, string directorySuffix)
    {
        var translation = new EtcdTranslation(flags);
        foreach (EtcdFlag flag in flags.Given)
        {
            (string value, string source) = (flags[flag.Name]!, flags.Source(flag.Name));
            if (flag.Setting is not null)
            {
                translation.Set(flag.Setting, flag.Name, value);
            }
            else if (flag.IgnoredBecause is not null)
            {
                flags.Notes.Add($"{source} has no effect: {flag.IgnoredBecause}.");
            }
            else if (flag.Unsupported is not null && value != flag.Harmless)
            {
                flags.Problems.Add($"{source} is not supported, and is not safe to ignore: {flag.Unsupported}.");
            }
        }

        EtcdTopology.Translate(translation, directorySuffix);
        EtcdTuning.Translate(translation);
        EtcdTokens.Translate(translation);
        return flags.Problems.Count == 0 ? translation : throw new ConfigurationProblemException(flags.Problems);
    }

    /// <summary>Sets a setting, because of a flag, to a text.</summary>
    public void Set(string setting, string flag, string value) => SetHocon(setting, flag, HoconText.Quote(value));

    /// <summary>Sets a setting, because of a flag, to a HOCON value.</summary>
    public void SetHocon(string setting, string flag, string hocon)
    {
        _hocon.Append(setting).Append(" = ").Append(hocon).Append('\n');
        _sources.Add((setting, Flags.Source(flag)));
    }

    /// <summary>Adds the flags behind the settings that a problem names.</summary>
    public string Explain(string problem)
    {
        string sources = string.Join(", ", _sources
            .Where(item => problem.Contains(item.Setting, StringComparison.Ordinal))
            .Select(item => item.Source)
            .Distinct());
        return sources.Length == 0 ? problem : $"{problem} (See {sources}.)";
    }
}
