using System.CommandLine;
using HarmonyDB.Cli.Commands.Flags;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary>etcd's options of <c>snapshot restore</c>, with which all members of a cluster are restored.</summary>
internal sealed class InitialClusterArguments
{
    private readonly Option<string> _cluster = new("--initial-cluster")
    {
        Description = "All members of the new cluster, as in n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380. "
            + "Default: only this member.",
        HelpName = "LIST",
    };

    private readonly Option<string> _token = new("--initial-cluster-token")
    {
        Description = "Accepted for etcd's scripts. Every restore draws a new cluster ID.",
        HelpName = "TOKEN",
    };

    private readonly Option<string> _peerUrls = new("--initial-advertise-peer-urls")
    {
        Description = "The member's raft-address as a URL, such as http://10.0.0.1:2380.",
        HelpName = "URL",
    };

    /// <summary>The option that lists the members.</summary>
    public Option<string> List => _cluster;

    public void AddTo(Command command)
    {
        command.Add(_cluster);
        command.Add(_token);
        command.Add(_peerUrls);
    }

    /// <summary>Adds what the arguments say to the options.</summary>
    /// <exception cref="ArgumentException">They are malformed, contradict each other, or give no address.</exception>
    public NewClusterOptions Apply(ParseResult arguments, NewClusterOptions options)
    {
        Dictionary<string, string>? members = ReadMembers(arguments);
        string[] advertised = [.. Items(arguments, _peerUrls).Select(url => AddressOf(url, _peerUrls))];
        string? listed = members?.GetValueOrDefault(options.Name ?? "");
        string? address = options.RaftAddress ?? Array.Find(advertised, a => IsSame(a, listed))
            ?? advertised.FirstOrDefault();
        if (address is null && members is null)
        {
            throw new ArgumentException($"The member needs an address: give --raft-address or {_peerUrls.Name}.");
        }

        if (advertised.Length > 0 && !Array.Exists(advertised, a => IsSame(a, address)))
        {
            throw new ArgumentException($"--raft-address and {_peerUrls.Name} differ; give one of them.");
        }

        return options with
        {
            RaftAddress = address,
            InitialCluster = members,
            InitialClusterToken = arguments.GetValue(_token),
        };
    }

    // Of several URLs of one member, the one that `harmony start` takes: the first in ordinal order.
    private Dictionary<string, string>? ReadMembers(ParseResult arguments)
    {
        if (arguments.GetValue(_cluster) is null)
        {
            return null;
        }

        var members = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (string item in Items(arguments, _cluster).Order(StringComparer.Ordinal))
        {
            if (item.Split('=', 2) is not [{ Length: > 0 } name, string url])
            {
                throw new ArgumentException($"\"{item}\" in {_cluster.Name} must be NAME=http://host:port.");
            }

            members.TryAdd(name, AddressOf(url, _cluster));
        }

        return members;
    }

    private static string[] Items(ParseResult arguments, Option<string> option) =>
        arguments.GetValue(option)?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
        ?? [];

    private static string AddressOf(string url, Option option) => EtcdUrl.Parse(url)?.Address
        ?? throw new ArgumentException($"\"{url}\" in {option.Name} must be http://host:port or https://host:port.");

    private static bool IsSame(string address, string? other) =>
        address.Equals(other, StringComparison.OrdinalIgnoreCase);
}
