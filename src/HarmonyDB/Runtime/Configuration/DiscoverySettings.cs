using System.IO.Hashing;
using System.Text;
using System.Text.RegularExpressions;

namespace HarmonyDB.Configuration;

/// <summary>
/// Whether and how the members follow Akka.Cluster: <c>harmony.cluster.members-from-akka-cluster</c> and related
/// settings.
/// </summary>
internal sealed partial record DiscoverySettings
{
    private const string ZoneRolePrefix = "zone-";
    private const string ZoneForm = "1 to 63 ASCII letters, digits, '-', '_' and '.'";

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

    /// <summary>
    /// This node's zone, from <c>harmony.cluster.zone</c> or its role <c>zone-NAME</c>. Empty if it has none, or if
    /// the members do not follow Akka.Cluster.
    /// </summary>
    public string Zone { get; private init; } = "";

    /// <summary>Whether a node stays Unhealthy until it is Up in Akka.Cluster, however long that takes.</summary>
    internal bool ReadyNeedsJoin { get; private init; }

    /// <summary>Whether a node downs itself if most voters are in another Akka.Cluster.</summary>
    internal bool DownsSelf { get; private init; }

    internal static DiscoverySettings From(SettingsReader reader)
    {
        bool isOn = reader.Switch("harmony.cluster.members-from-akka-cluster");
        var settings = new DiscoverySettings
        {
            IsOn = isOn,
            Zone = ReadZone(reader, isOn),
            ReadyNeedsJoin = reader.Switch("harmony.cluster.ready-needs-join"),
            DownsSelf = reader.Switch("harmony.cluster.down-self"),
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

    private static string ReadZone(SettingsReader reader, bool isOn)
    {
        string zone = reader.Text("harmony.cluster.zone");
        if (zone is "" or "off")
        {
            return isOn && zone is "" ? ZoneFromRoles(reader) : "";
        }

        if (!ZonePattern().IsMatch(zone))
        {
            reader.Problems.Add($"harmony.cluster.zone is \"{zone}\"; it must be {ZoneForm}, or off.");
        }
        else if (!isOn)
        {
            reader.Warnings.Add("harmony.cluster.zone is ignored, because the members do not come from Akka.Cluster. "
                + "Remove it, and spread the listed members over the zones yourself.");
        }

        return isOn ? zone : "";
    }

    // Roles belong to the application and may mean something else there, so they never fail a start.
    private static string ZoneFromRoles(SettingsReader reader)
    {
        string[] roles =
        [
            .. reader.Texts("akka.cluster.roles").Distinct()
                .Where(role => role.StartsWith(ZoneRolePrefix, StringComparison.Ordinal)),
        ];
        if (roles is [var only] && ZonePattern().IsMatch(only.AsSpan(ZoneRolePrefix.Length)))
        {
            return only[ZoneRolePrefix.Length..];
        }

        if (roles is not [])
        {
            reader.Warnings.Add(
                $"This node has no zone: akka.cluster.roles has \"{string.Join("\", \"", roles)}\". Give it exactly "
                + $"one role zone-NAME, where NAME is {ZoneForm}, or set harmony.cluster.zone to a name or to off.");
        }

        return "";
    }

    [GeneratedRegex(@"^[A-Za-z0-9_.-]{1,63}\z")]
    private static partial Regex ZonePattern();
}
