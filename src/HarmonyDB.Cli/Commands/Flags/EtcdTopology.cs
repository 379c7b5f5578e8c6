using HarmonyDB.Configuration;

namespace HarmonyDB.Cli.Commands.Flags;

/// <summary>Translates the flags that say who a member is, where it listens, and who its peers are.</summary>
internal static class EtcdTopology
{
    private const string Advertise = "initial-advertise-peer-urls";
    private const string Cluster = "initial-cluster";
    private const string State = "initial-cluster-state";
    private const string PeerFiles = "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file";

    private static readonly EtcdUrl DefaultClientUrl = new("http", "localhost", "2379");
    private static readonly EtcdUrl DefaultPeerUrl = new("http", "localhost", "2380");

    public static void Translate(EtcdTranslation to, string directorySuffix)
    {
        string name = to.Flags["name"] ?? "default";
        string directory = to.Flags["data-dir"] ?? name + directorySuffix;
        to.Set("harmony.name", "name", name);
        to.Set("harmony.data-dir", "data-dir", directory);

        // Starting there would serve an empty database in place of the old one.
        bool isInitialized = File.Exists(Path.Combine(directory, "identity"));
        if (!isInitialized && Directory.Exists(Path.Combine(directory, "member", "snap")))
        {
            to.Flags.Problems.Add(
                $"The data directory '{directory}' holds etcd's data, which HarmonyDB does not open in place. Save a "
                + "snapshot with etcdctl, move the directory away, and run harmony snapshot restore.");
        }

        TranslateClients(to);
        TranslatePeers(to, name, isInitialized);
    }

    private static void TranslateClients(EtcdTranslation to)
    {
        EtcdUrl[] listen = [.. Urls("listen-client-urls").DefaultIfEmpty(DefaultClientUrl)];
        EtcdUrl[] advertised = Urls("advertise-client-urls");
        Set("listen-urls", "listen-client-urls", [.. listen, .. Urls("listen-client-http-urls")]);
        Set("client-urls", "advertise-client-urls", advertised is [] ? listen.Select(u => u.Reachable) : advertised);
        Set("metrics-urls", "listen-metrics-urls", Urls("listen-metrics-urls"));

        EtcdUrl[] Urls(string flag) => EtcdUrl.Of(to.Flags, flag);

        void Set(string setting, string flag, IEnumerable<EtcdUrl> urls)
        {
            if (string.Join(", ", urls.Distinct().Select(url => HoconText.Quote($"{url}"))) is { Length: > 0 } list)
            {
                to.SetHocon($"harmony.server.{setting}", flag, $"[{list}]");
            }
        }
    }

    private static void TranslatePeers(EtcdTranslation to, string name, bool isInitialized)
    {
        EtcdFlagValues flags = to.Flags;
        EtcdUrl[] listen = EtcdUrl.Of(flags, "listen-peer-urls");
        EtcdUrl[] advertised = EtcdUrl.Of(flags, Advertise);
        SortedDictionary<string, EtcdUrl> members = ReadMembers(flags);
        EtcdUrl? listed = members.GetValueOrDefault(name);
        EtcdUrl self = listed is not null && (advertised is [] || advertised.Any(listed.HasAddressOf))
            ? listed
            : advertised.FirstOrDefault() ?? listen.FirstOrDefault()?.Reachable ?? DefaultPeerUrl;

        // As in etcd, the list binds only a member that has no data yet.
        if (self != listed && members.Count > 0 && !isInitialized)
        {
            flags.Reject(Cluster, $"it must list this member, as {name}={self}");
        }

        members[name] = self;
        IEnumerable<string> entries = members.Select(member =>
            $"{{ name = {HoconText.Quote(member.Key)}, raft-address = {HoconText.Quote(member.Value.Address)} }}");
        to.SetHocon("harmony.cluster.members", Cluster, $"[{string.Join(", ", entries)}]");
        to.Set("harmony.peer.url-scheme", Advertise, self.Scheme);

        EtcdUrl bound = Array.Find(listen, self.HasAddressOf) ?? listen.MinBy(url => url.IsLoopback) ?? self;
        if (!bound.HasAddressOf(self))
        {
            to.Set("harmony.peer.listen", "listen-peer-urls", bound.Address);
        }

        if (listen.Length > 1 || advertised.Length > 1)
        {
            flags.Notes.Add($"A member has one peer URL: this one listens at {bound} and advertises {self}.");
        }

        CheckPeerTls(flags, [.. members.Values, .. listen, .. advertised]);
        if (flags[State] is not (null or "new" or "existing"))
        {
            flags.Reject(State, "it must be new or existing");
        }
        else if (flags[State] == "existing" && (members.Count > 1 || !isInitialized))
        {
            to.Set("harmony.cluster.join", State, "on");

            // In etcd, such a member never makes a cluster of its own.
            to.Set("harmony.archive.restore-if-empty", State, "off");
        }
    }

    // Sorted by name, since all members must have the list in the same order.
    private static SortedDictionary<string, EtcdUrl> ReadMembers(EtcdFlagValues flags)
    {
        var members = new SortedDictionary<string, EtcdUrl>(StringComparer.Ordinal);
        foreach (string item in flags.List(Cluster).Order(StringComparer.Ordinal))
        {
            // etcdctl member add prints no name for a member that has not started. A joining node only needs addresses.
            string named = item.StartsWith('=') && flags[State] == "existing"
                ? $"unstarted-{members.Count}{item}"
                : item;
            if (named.Split('=', 2) is not [{ Length: > 0 } name, string text] || EtcdUrl.Parse(text) is not { } url)
            {
                flags.Reject(Cluster, $"\"{item}\" must be NAME=http://host:port or NAME=https://host:port");
            }
            else if (!members.TryAdd(name, url))
            {
                flags.Notes.Add($"A member has one peer URL: {item} in {flags.Source(Cluster)} is ignored.");
            }
        }

        return members;
    }

    // The files turn TLS on, for all peers. The URLs must not promise anything else.
    private static void CheckPeerTls(EtcdFlagValues flags, EtcdUrl[] urls)
    {
        bool hasTls = flags["peer-cert-file"] is not null;
        if (Array.Find(urls, url => url.Scheme == (hasTls ? "http" : "https")) is { } wrong)
        {
            flags.Problems.Add(hasTls
                ? $"{flags.Source("peer-cert-file")} is set, but the peer URL {wrong} is clear text. Use https for all."
                : $"The peer URL {wrong} needs {PeerFiles}.");
        }
        else if (!hasTls && flags["peer-client-cert-auth"] == "true")
        {
            flags.Reject("peer-client-cert-auth", $"it needs {PeerFiles}");
        }
    }
}
