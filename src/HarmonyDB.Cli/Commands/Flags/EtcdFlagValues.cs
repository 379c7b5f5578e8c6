using System.Globalization;
using HarmonyDB.Cli.CommandLine;

namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>The values of etcd's flags: from the command line and <c>ETCD_*</c> variables, or a YAML file.</summary>
internal sealed class EtcdFlagValues
{
    private const string ConfigFile = "config-file";

    private readonly Dictionary<string, (string Source, string Value)> _values = new(StringComparer.Ordinal);

    /// <summary>What is wrong with the values. The translation adds to it.</summary>
    public List<string> Problems { get; } = [];

    /// <summary>What the operator should know of, such as flags that have no effect.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>The flags that have a value. As in etcd, an empty one counts as none.</summary>
    public IEnumerable<EtcdFlag> Given => EtcdFlagTable.All.Where(flag => this[flag.Name] is not null);

    /// <summary>The value of a flag; null if it has none. That of a switch is <c>true</c> or <c>false</c>.</summary>
    public string? this[string name] => _values.GetValueOrDefault(name).Value is { Length: > 0 } value ? value : null;

    /// <param name="flags">What <see cref="EtcdCommandLine.FlagOption"/> carried.</param>
    /// <param name="host">Has the environment.</param>
    /// <exception cref="Configuration.ConfigurationProblemException">The YAML file cannot be read.</exception>
    public static EtcdFlagValues Read(IEnumerable<string> flags, CommandHost host)
    {
        var values = new EtcdFlagValues();
        foreach (string[] parts in flags.Select(flag => flag.Split('=', 2)))
        {
            if (parts is [string name, string value] && EtcdFlagTable.Find(name) is { } flag)
            {
                values.Set(flag, $"--{name}", value);
            }
            else
            {
                values.Problems.Add($"--{parts[0]} needs a value.");
            }
        }

        values.AddVariables(host);
        return values[ConfigFile] is { } path ? values.ReplaceByFile(path) : values;
    }

    /// <summary>A flag as the operator wrote it: <c>--name</c>, <c>ETCD_NAME</c>, or its key in the file.</summary>
    public string Source(string name) => _values.GetValueOrDefault(name).Source ?? $"--{name}";

    /// <summary>The items of a list that is separated by commas.</summary>
    public string[] List(string name) =>
        this[name]?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [];

    /// <summary>A whole number; null if there is none, or it is noted as a problem.</summary>
    public long? Number(string name)
    {
        if (long.TryParse(this[name], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number))
        {
            return number;
        }

        if (this[name] is not null)
        {
            Reject(name, "it must be a whole number");
        }

        return null;
    }

    /// <summary>Notes that a flag's value is wrong.</summary>
    public void Reject(string name, string why) => Problems.Add($"{Source(name)} is \"{this[name]}\"; {why}.");

    private void Set(EtcdFlag flag, string source, string value)
    {
        _values[flag.Name] = (source, !flag.IsSwitch ? value : value.ToUpperInvariant() switch
        {
            "1" or "T" or "TRUE" or "YES" or "ON" => "true",
            "0" or "F" or "FALSE" or "NO" or "OFF" => "false",
            _ => value,
        });
        if (flag.IsSwitch && this[flag.Name] is not (null or "true" or "false"))
        {
            Reject(flag.Name, "it must be true or false");
            _values.Remove(flag.Name);
        }
    }

    private void AddVariables(CommandHost host)
    {
        var flags = EtcdFlagTable.All.SelectMany(flag => flag.Variables, (flag, name) => (name, flag)).ToDictionary();
        foreach ((string variable, EtcdFlag flag) in flags)
        {
            if (host.EnvironmentVariable(variable) is not { Length: > 0 } value)
            {
                continue;
            }

            if (_values.ContainsKey(flag.Name))
            {
                Problems.Add($"{Source(flag.Name)} and {variable} are both set; remove one of them.");
            }
            else
            {
                Set(flag, variable, value);
            }
        }

        // Names only: ETCD_ROOT_PASSWORD is a common one.
        string[] unknown =
        [
            .. host.EnvironmentVariableNames()
                .Where(name => name.StartsWith("ETCD_", StringComparison.Ordinal) && !flags.ContainsKey(name))
                .Order(StringComparer.Ordinal),
        ];
        if (unknown.Length > 0)
        {
            Notes.Add($"These variables are not flags of etcd, and are ignored: {string.Join(", ", unknown)}.");
        }
    }

    private EtcdFlagValues ReplaceByFile(string path)
    {
        var file = new EtcdFlagValues();
        string others = string.Join(", ", Given.Where(f => f.Name != ConfigFile).Select(f => Source(f.Name)));
        if (others.Length > 0)
        {
            file.Notes.Add($"As in etcd, {Source(ConfigFile)} replaces all flags and variables. Ignored: {others}.");
        }

        file._values[ConfigFile] = _values[ConfigFile];
        foreach ((string name, string key, string value) in EtcdConfigFile.Read(path))
        {
            if (EtcdFlagTable.Find(name) is { } flag)
            {
                file.Set(flag, $"{key} in {path}", value);
            }
            else if (value.Length > 0 && key.Contains("security", StringComparison.Ordinal))
            {
                file.Problems.Add($"{key} in {path} is not a known security setting; correct or remove it.");
            }
            else if (value.Length > 0)
            {
                file.Notes.Add($"{key} in {path} is not a flag of etcd, and is ignored.");
            }
        }

        return file;
    }
}
