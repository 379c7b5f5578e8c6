using System.Collections.Concurrent;
using System.Globalization;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Testing;

/// <summary>The names, ports, directories and settings of a test cluster's nodes.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ClusterLayout : IDisposable
{
    // They suit a busy machine, and a process whose code is not compiled yet.
    private const string Timings = """
        raft { election-timeout-min = 500ms, election-timeout-max = 1s }
        slow-operation-threshold = 5s
        limits.request-timeout = 30s
        """;

    private const string QuickCluster = """
        akka.actor.provider = cluster
        akka.cluster {
          gossip-interval = 100ms
          leader-actions-interval = 100ms
          periodic-tasks-initial-delay = 100ms
          seed-node-timeout = 1s
          retry-unsuccessful-join-after = 1s
        }
        """;

    // Only a node that stalls for 5 s is downed by mistake.
    private const string QuickDowning = """
        akka.cluster {
          failure-detector { heartbeat-interval = 200ms, acceptable-heartbeat-pause = 1500ms }
          unreachable-nodes-reaper-interval = 200ms
          split-brain-resolver.stable-after = 3s
        }
        """;

    private static readonly string QuickResolver = $"""
        {DowningDefaults.For(null)}
        {DowningDefaults.Lease}.lease-operation-timeout = 2s
        {QuickDowning}
        """;

    private readonly TestClusterOptions _options;
    private readonly Config _given;
    private readonly string[] _founders;
    private readonly string[] _withoutData;
    private readonly ConcurrentDictionary<string, int> _ports = new(StringComparer.Ordinal);
    private readonly string _root;
    private int _members;

    public ClusterLayout(TestClusterOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Members, 7);
        ArgumentOutOfRangeException.ThrowIfNegative(options.NodesWithoutData);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.NodesWithoutData, 32);
        ArgumentOutOfRangeException.ThrowIfNegative(options.ConnectedNodes);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.ConnectedNodes, 32);
        ArgumentOutOfRangeException.ThrowIfNegative(options.Spares);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Spares, 8);
        if (ProblemOf(options) is { } problem)
        {
            throw new ArgumentException(problem, nameof(options));
        }

        _options = options;
        _given = HarmonyConfig.Parse(options.Hocon);
        _founders = [.. Enumerable.Range(0, options.Members).Select(_ => ReserveMember())];
        _withoutData = [.. Enumerable.Range(1, options.NodesWithoutData).Select(i => Reserve($"c{i}"))];
        foreach ((string database, string[] nodes) in options.DatabaseMembers)
        {
            Array.ForEach(nodes, node => PortOf(node));
            if (nodes.Length is not (1 or 3 or 5 or 7) || nodes.Distinct().Count() < nodes.Length)
            {
                throw new ArgumentException($"Give {database} 1, 3, 5 or 7 different members.", nameof(options));
            }
        }

        Connected = [.. Enumerable.Range(1, options.ConnectedNodes).Select(i => Reserve($"a{i}"))];
        _root = Directory.CreateTempSubdirectory("harmony-test-").FullName;
    }

    /// <summary>The members that the cluster starts with.</summary>
    public IReadOnlyList<string> Founders => _founders;

    /// <summary>The nodes without data.</summary>
    public IReadOnlyList<string> WithoutData => _withoutData;

    /// <summary>The nodes with a connection string.</summary>
    public IReadOnlyList<string> Connected { get; }

    /// <summary>The nodes that hold a database's data, running or not; null is the unnamed one.</summary>
    public IEnumerable<string> MembersOf(string? database) => _options.DatabaseMembers.GetValueOrDefault(database ?? "")
        ?? _ports.Keys.Except([.. _withoutData, .. Connected]).Order(StringComparer.Ordinal).AsEnumerable();

    /// <summary>Gives the next member a name and a port, and returns the name.</summary>
    public string ReserveMember() => Reserve($"n{Interlocked.Increment(ref _members)}");

    public int PortOf(string name) => _ports.TryGetValue(name, out int port)
        ? port
        : throw new ArgumentException(
            $"The cluster has no node \"{name}\". Use one of {string.Join(", ", _ports.Keys.Order())}.", nameof(name));

    public string AddressOf(string name) => $"127.0.0.1:{PortOf(name)}";

    public string DirectoryOf(string name, string? database = null) =>
        Path.Combine(_root, database is null ? name : $"{name}-{database}");

    /// <summary>A node's settings, except those of its remoting.</summary>
    public Config ConfigOf(string name)
    {
        IEnumerable<string> databases = _options.NamedDatabases.Select(database =>
            $"{DatabaseSetup.Databases}.{database} {SectionOf(name, database)}");
        string cluster = !_options.HasAkkaCluster ? "" : $$"""
            {{QuickCluster}}
            akka.cluster {
              roles = {{HoconText.List(RolesOf(name))}}
              split-brain-resolver { keep-majority.role = harmony, lease-majority.role = harmony }
            }
            {{(_options.MembersFromAkkaCluster ? QuickResolver : "")}}
            """;
        return _given.WithFallback(HarmonyConfig.Parse(
            string.Join('\n', [$"harmony {SectionOf(name, null)}", cluster, .. databases])));
    }

    /// <summary>The same for a connected node. It does not get the given settings that only members can have.</summary>
    public Config ConfigOfConnected(Func<string?, string> connectionStringOf)
    {
        Config own = InEach(database => $"""
            {ConnectionStrings.Key} = {HoconText.Quote(connectionStringOf(database))}
            {ConnectedSettings.MemberDefaults}
            """);
        string cluster = $"{QuickCluster}\n{(_options.MembersFromAkkaCluster ? QuickDowning : "")}";
        return own.WithFallback(_given)
            .WithFallback(InEach(_ => Timings))
            .WithFallback(HarmonyConfig.Parse(_options.HasAkkaCluster ? cluster : ""));

        Config InEach(Func<string?, string> settings) => HarmonyConfig.Parse(string.Concat(
            from database in _options.NamedDatabases.Prepend<string?>(null)
            let section = database is null ? "harmony" : $"{DatabaseSetup.Databases}.{database}"
            select $"{section} {{\n{settings(database)}\n}}\n"));
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    private static string? ProblemOf(TestClusterOptions options) => options switch
    {
        { MembersFromAkkaCluster: false } and ({ Spares: > 0 } or { Zones.Count: > 0 }) =>
            "Listed members have neither spares nor zones. Set MembersFromAkkaCluster.",
        { MembersFromAkkaCluster: true } when options.Members % 2 == 0 =>
            "With MembersFromAkkaCluster, Members must be odd. Add other nodes as Spares.",
        _ when options.DatabaseMembers.ContainsKey("harmony") => "The role harmony is taken. Use another name.",
        _ when options.Zones.Any(string.IsNullOrWhiteSpace) => "A zone is empty. Give each a name.",
        _ => options.NamedDatabases.Select(DatabaseSetup.ProblemOfName).FirstOrDefault(text => text is not null),
    };

    private string[] RolesOf(string name)
    {
        int index = int.Parse(name.AsSpan(1), CultureInfo.InvariantCulture) - 1;
        string[] own = [.. _options.DatabaseMembers.Where(pair => pair.Value.Contains(name)).Select(pair => pair.Key)];
        return _withoutData.Contains(name) ? own
            : _options.Zones is [] ? ["harmony", .. own]
            : ["harmony", .. own, $"zone-{_options.Zones[index % _options.Zones.Count]}"];
    }

    private string Reserve(string name)
    {
        _ports[name] = FreePorts.Take(1)[0];
        return name;
    }

    private string SectionOf(string name, string? database)
    {
        string[]? own = _options.DatabaseMembers.GetValueOrDefault(database ?? "");
        bool holdsData = own?.Contains(name) ?? !_withoutData.Contains(name);
        string[] founders = own ?? _founders;
        bool joins = holdsData && !founders.Contains(name);
        IEnumerable<string> members = (joins ? founders.Append(name) : founders)
            .Select(member => $$"""{ name = {{member}}, raft-address = "{{AddressOf(member)}}" }""");
        string membership = _options.MembersFromAkkaCluster
            ? $"members-from-akka-cluster = on, expected-members = {founders.Length}"
            : $"join = {(joins ? "on" : "off")}, members = [{string.Join(", ", members)}]";
        return $$"""
            {
              name = "{{(_options.MembersFromAkkaCluster || !holdsData ? "" : name)}}"
              data-dir = {{HoconText.Quote(DirectoryOf(name, database))}}
              cluster {
                actor-system = {{HoconText.Quote(_options.SystemName)}}
                birth-probe-interval = 50ms
                {{membership}}
                {{(own is null ? "" : $"role = {HoconText.Quote(database!)}")}}
              }
              log.segment-bytes = 4MiB
              {{Timings}}
            }
            """;
    }
}
