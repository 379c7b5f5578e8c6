using System.IO.Hashing;
using System.Text;

namespace HarmonyDB.Configuration;

/// <summary>
/// Whether and how the members follow Akka.Cluster: <c>harmony.cluster.members-from-akka-cluster</c> and related
/// settings.
/// </summary>
public sealed record DiscoverySettings
{
    private DiscoverySettings()
    {
    }

    /// <summary>Whether they do.</summary>
    public required bool IsOn { get; init; }

    /// <summary>The role of the nodes that hold data.</summary>
    public required string Role { get; init; }

    /// <summary>How many vote, 1 to 7.</summary>
    public required int ExpectedMembers { get; init; }

    /// <summary>How long a member may be absent before it is replaced.</summary>
    public required TimeSpan ReplaceAfter { get; init; }

    internal static DiscoverySettings From(SettingsReader reader)
    {
        var settings = new DiscoverySettings
        {
            IsOn = reader.Switch("harmony.cluster.members-from-akka-cluster"),
            Role = reader.Text("harmony.cluster.role"),
            ExpectedMembers = reader.Number("harmony.cluster.expected-members", 1, 7),
            ReplaceAfter = reader.Duration(
                "harmony.cluster.replace-after", TimeSpan.FromSeconds(1), TimeSpan.FromDays(30)),
        };
        if (settings.Role.Length == 0 || !settings.Role.All(c => char.IsLetterOrDigit(c) || c is '-' or '_' or '.'))
        {
            reader.Problems.Add(
                $"harmony.cluster.role is \"{settings.Role}\"; it must be letters, digits, '-', '_' and '.', "
                + $"as in akka.cluster.roles.");
        }

        if (settings.ExpectedMembers % 2 == 0)
        {
            reader.Problems.Add($"harmony.cluster.expected-members is {settings.ExpectedMembers}; it must be odd: an "
                + "even number tolerates no more failures than the odd one below it.");
        }

        return settings;
    }

    // Akka.Cluster reports addresses, not names. So the name must be derivable from the address as Akka.NET spells it.
    internal (string Name, IReadOnlyList<MemberSettings> Members) NameByAddress(
        List<string> problems, string name, IReadOnlyList<MemberSettings> members)
    {
        if (members.Count != 1)
        {
            problems.Add(
                $"harmony.cluster.members lists {members.Count} members; with members-from-akka-cluster it lists "
                + $"this node alone.");
            return (name, members);
        }

        string address = members[0].RaftAddress.ToLowerInvariant();
        return (NameOf(address), [members[0] with { Name = NameOf(address), RaftAddress = address }]);
    }

    /// <summary>The name of the member at an address: the address, shortened by a hash if it is too long.</summary>
    internal static string NameOf(string address) => SettingsReader.FitsAsName(address)
        ? address
        : $"{address[..40]}~{XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(address.ToLowerInvariant())):x16}";
}
