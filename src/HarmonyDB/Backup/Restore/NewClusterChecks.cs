using System.Text;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;

namespace HarmonyDB.DataFolder;

/// <summary>Rejects <see cref="NewClusterOptions"/> from which no working cluster can be made.</summary>
internal static class NewClusterChecks
{
    /// <summary>Returns the options, with the member's address taken from the list of members if it has none.</summary>
    /// <exception cref="ArgumentException">An option cannot be used.</exception>
    public static NewClusterOptions Check(NewClusterOptions options)
    {
        CheckName(options.Name);
        if (options.InitialCluster is { } members)
        {
            CheckMembers(members);
            options = options with { RaftAddress = ListedAddress(members, options.Name, options.RaftAddress) };
        }

        CheckAddress(options.RaftAddress);
        options.Joiners.ToList().ForEach(CheckAddress);
        if (options.Joiners.Append(options.RaftAddress!).CountBy(PeerAddress.Normalize).Any(same => same.Value > 1))
        {
            throw new ArgumentException("Two members have the same raft address.");
        }

        if (options is { AdvanceRevision: true, KeepRevision: true })
        {
            throw new ArgumentException("The revision cannot be both kept and advanced. Give one of the two options.");
        }

        if (options.ClientUrls?.FirstOrDefault(url => !SettingsReader.IsClientUrl(url)) is { } wrong)
        {
            throw new ArgumentException(
                $"\"{wrong}\" cannot be a client URL; it must be one such as http://127.0.0.1:2379.");
        }

        if (options.BumpRevision is < 0 or > NewClusterOptions.MaxBumpRevision)
        {
            throw new ArgumentException(
                $"The revision cannot be raised by {options.BumpRevision}; 0 to {NewClusterOptions.MaxBumpRevision} is "
                + "allowed.");
        }

        return options;
    }

    private static void CheckMembers(IReadOnlyDictionary<string, string> members)
    {
        if (members.Count > NodeSettings.MaxListedMembers)
        {
            throw new ArgumentException(
                $"The initial cluster has {members.Count} members; at most {NodeSettings.MaxListedMembers} are "
                + "allowed.");
        }

        var addresses = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string address) in members)
        {
            CheckName(name);
            CheckAddress(address);
            if (!addresses.Add(PeerAddress.Normalize(address)))
            {
                throw new ArgumentException($"The initial cluster has two members at {address}.");
            }
        }
    }

    private static string ListedAddress(IReadOnlyDictionary<string, string> members, string? name, string? address)
    {
        string listed = members.FirstOrDefault(member => member.Key == name).Value ?? throw new ArgumentException(
            $"The initial cluster must list this member, \"{name}\"; it lists [{string.Join(", ", members.Keys)}].");
        return address is null || PeerAddress.AreSame(address, listed)
            ? listed
            : throw new ArgumentException(
                $"The initial cluster lists \"{name}\" at {listed}, but its address is given as {address}.");
    }

    private static void CheckName(string? name)
    {
        if (string.IsNullOrWhiteSpace(name) || Encoding.UTF8.GetByteCount(name) > IdentityFile.NameBytesMaximum)
        {
            throw new ArgumentException(
                $"\"{name}\" cannot be a member's name; it must have 1 to {IdentityFile.NameBytesMaximum} bytes.");
        }
    }

    private static void CheckAddress(string? address)
    {
        if (address is null || !SettingsReader.IsPeerAddress(address))
        {
            throw new ArgumentException($"\"{address}\" cannot be a member's address; it must be host:port.");
        }
    }
}
