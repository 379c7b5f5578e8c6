using HarmonyDB.Configuration;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>Reads the YAML or JSON file of etcd's <c>--config-file</c> as flags.</summary>
internal static class EtcdConfigFile
{
    private const int MaxLength = 1 << 16;

    /// <returns>For each value, the name of its flag and its key in the file. A list is joined by commas.</returns>
    /// <exception cref="ConfigurationProblemException">The file cannot be read, or has another shape.</exception>
    public static List<(string Flag, string Key, string Value)> Read(string path)
    {
        try
        {
            using var file = new StreamReader(path);
            char[] text = new char[MaxLength + 1];
            int length = file.ReadBlock(text);
            if (length > MaxLength)
            {
                throw new IOException("It is larger than 64 KiB.");
            }

            // It may have been truncated, and the node would start on the default data directory.
            if (text.AsSpan(0, length).IsWhiteSpace())
            {
                throw new IOException("It is empty.");
            }

            using var reader = new StringReader(new string(text, 0, length));
            return Parse(new Parser(reader));
        }
        catch (YamlException e)
        {
            throw new ConfigurationProblemException(
                $"The --config-file '{path}' is not YAML with etcd's flags as keys (line {e.Start.Line}): {e.Message} "
                + "For a HOCON file, use --config.");
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or InvalidOperationException)
        {
            throw new ConfigurationProblemException($"The --config-file '{path}' cannot be read: {e.Message}");
        }
    }

    // Events instead of a tree, so that nesting and aliases cannot exhaust the stack or memory.
    private static List<(string, string, string)> Parse(Parser parser)
    {
        var values = new List<(string, string, string)>();
        parser.Consume<StreamStart>();
        if (!parser.TryConsume<DocumentStart>(out _))
        {
            return values;
        }

        parser.Consume<MappingStart>();
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            string key = parser.Consume<Scalar>().Value;
            if (!parser.TryConsume<MappingStart>(out _))
            {
                values.Add((key, key, ReadValue(parser)));
                continue;
            }

            while (!parser.TryConsume<MappingEnd>(out _))
            {
                string inner = parser.Consume<Scalar>().Value;
                values.Add((FlagOf(key, inner), $"{key}.{inner}", ReadValue(parser)));
            }
        }

        return values;
    }

    private static string FlagOf(string section, string key) => (section, key) switch
    {
        ("client-transport-security", "allowed-cn" or "allowed-hostname") => $"client-cert-{key}",
        ("client-transport-security", "crl-file") => "client-crl-file",
        ("client-transport-security", _) => key,
        ("peer-transport-security", "allowed-cn" or "allowed-hostname") => $"peer-cert-{key}",
        ("peer-transport-security", _) => $"peer-{key}",
        ("discovery-config", _) => key.StartsWith("discovery-", StringComparison.Ordinal) ? key : $"discovery-{key}",
        _ => $"{section}.{key}",
    };

    private static string ReadValue(Parser parser)
    {
        if (!parser.TryConsume<SequenceStart>(out _))
        {
            Scalar scalar = parser.Consume<Scalar>();
            return scalar is { Style: ScalarStyle.Plain, Value: "~" or "null" } ? "" : scalar.Value;
        }

        var items = new List<string>();
        while (!parser.TryConsume<SequenceEnd>(out _))
        {
            items.Add(parser.Consume<Scalar>().Value);
        }

        return string.Join(',', items);
    }
}
