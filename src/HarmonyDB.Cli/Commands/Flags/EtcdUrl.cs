using System.Text.RegularExpressions;

namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>A URL in one of etcd's flags. Unlike <see cref="Uri"/> it keeps its spelling.</summary>
internal sealed partial record EtcdUrl(string Scheme, string Host, string Port)
{
    public string Address => $"{Host}:{Port}";

    public bool IsLoopback => Host is "localhost" or "[::1]" || Host.StartsWith("127.", StringComparison.Ordinal);

    /// <summary>The same, with localhost in place of a wildcard address.</summary>
    public EtcdUrl Reachable => Host is "0.0.0.0" or "[::]" ? this with { Host = "localhost" } : this;

    /// <summary>Null if it is malformed. The scheme may be tcp, which a node without etcd's flags shows.</summary>
    public static EtcdUrl? Parse(string text) => Pattern().Match(text) is { Success: true, Groups: var parts }
        ? new EtcdUrl(parts[1].Value, parts[2].Length == 0 ? "0.0.0.0" : parts[2].Value, parts[3].Value)
        : null;

    /// <summary>The URLs of a flag. Malformed ones are noted as a problem.</summary>
    public static EtcdUrl[] Of(EtcdFlagValues flags, string name)
    {
        EtcdUrl?[] urls = [.. flags.List(name).Select(Parse)];
        if (Array.Exists(urls, url => url is null))
        {
            flags.Reject(name, "each URL must be http://host:port or https://host:port");
        }

        return [.. urls.OfType<EtcdUrl>()];
    }

    public bool HasAddressOf(EtcdUrl? other) => Address.Equals(other?.Address, StringComparison.OrdinalIgnoreCase);

    public override string ToString() => $"{Scheme}://{Address}";

    [GeneratedRegex(@"^(https?|tcp)://(\[[^\]/]+\]|[^:/@\s]*):([0-9]{1,5})/?\z")]
    private static partial Regex Pattern();
}
