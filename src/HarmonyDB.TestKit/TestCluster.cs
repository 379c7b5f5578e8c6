using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;

namespace HarmonyDB.Testing;

/// <summary>
/// A cluster inside a test. Each node has an ActorSystem of its own, a free loopback port and a temporary data
/// directory. Disposing the cluster ends the nodes and deletes their data.
/// </summary>
/// <remarks>
/// Thread-safe, except for two operations on the same node at once. A method that is given an unknown name throws
/// <see cref="ArgumentException"/>. One that waits throws <see cref="TimeoutException"/> after
/// <see cref="TestClusterOptions.Timeout"/>.
/// </remarks>
public sealed class TestCluster : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);

    private readonly TestClusterOptions _options;
    private readonly TestNetwork _network = new();
    private readonly ConcurrentDictionary<string, TestNode> _nodes = new(StringComparer.Ordinal);
    private readonly MemberServers _servers;
    private int _isDisposed;

    internal TestCluster(TestClusterOptions options)
    {
        _options = options;
        Layout = new ClusterLayout(options);
        _servers = new MemberServers(Layout, _network);
        LeaderKeeper = new LeaderKeeper(_network) { IsOn = options.StableLeader };
    }

    /// <summary>The nodes that the test has not stopped or crashed, ordered by name.</summary>
    public IReadOnlyList<TestNode> Nodes => [.. _nodes.Values.OrderBy(node => node.Name, StringComparer.Ordinal)];

    /// <summary>Those of <see cref="Nodes"/> that hold data.</summary>
    public IReadOnlyList<TestNode> Members => [.. Nodes.Where(node => node.Database is HarmonyDb)];

    internal ClusterLayout Layout { get; }

    internal LeaderKeeper LeaderKeeper { get; }

    /// <summary>One of <see cref="Nodes"/>.</summary>
    /// <exception cref="InvalidOperationException">The node is stopped.</exception>
    public TestNode this[string name] => _nodes.GetValueOrDefault(name) ?? throw new InvalidOperationException(
        $"The node {name} at {Layout.AddressOf(name)} is stopped. Start it with {nameof(StartNodeAsync)}.");

    /// <summary>Starts a cluster, and waits until it has a leader and, in an Akka.Cluster, all nodes are up.</summary>
    /// <param name="options">Null for three members.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="ConfigurationProblemException">Settings are wrong. Nothing is left running.</exception>
    public static async Task<TestCluster> StartAsync(TestClusterOptions? options = null)
    {
        var cluster = new TestCluster(options ?? new TestClusterOptions());
        try
        {
            await cluster.StartAllAsync().ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>The data directory of a member's unnamed database. Delete it to simulate the loss of a disk.</summary>
    public string DataDirectoryOf(string name) => DataDirectoryOf(name, null);

    /// <summary>The same for a database; null is the unnamed one.</summary>
    public string DataDirectoryOf(string name, string? database)
    {
        _ = Layout.PortOf(name);
        return Layout.DirectoryOf(name, database);
    }

    /// <summary>
    /// The connection string of a connected node, with the members so far. It is valid until the cluster is disposed.
    /// A host of the test can use it too, and is then cut off whenever that node is.
    /// </summary>
    /// <param name="name">One of <see cref="TestClusterOptions.ConnectedNodes"/>, such as <c>a1</c>.</param>
    /// <param name="database">The database's name; null for the unnamed one.</param>
    /// <exception cref="ArgumentException">There is no such connected node or database.</exception>
    public string ConnectionStringOf(string name, string? database = null)
    {
        ObjectDisposedException.ThrowIf(_isDisposed != 0, this);
        if (database is not null && !_options.NamedDatabases.Contains(database))
        {
            throw new ArgumentException($"There is no database \"{database}\". Add it to Databases.", nameof(database));
        }

        return IsConnected(name)
            ? _servers.ConnectionStringOf(name, database)
            : throw new ArgumentException($"{name} is no connected node. Set ConnectedNodes for a1.", nameof(name));
    }

    /// <summary>The running nodes that hold a database's data, ordered by name; null is the unnamed one.</summary>
    public IReadOnlyList<TestNode> MembersOf(string? database) =>
        [.. Nodes.Where(node => node.IsRunning && HarmonyDb.Connect(node.System, database) is HarmonyDb)];

    /// <summary>
    /// Splits the network, replacing any earlier partition. The nodes of a group reach only each other, and so do the
    /// nodes that no group lists. All that Akka.Remote carries is dropped, the application's messages too.
    /// A connected node gets no response from the members on another side.
    /// </summary>
    /// <param name="groups">Names of nodes. A node stays on its side when it restarts.</param>
    /// <exception cref="ArgumentException">A node is listed twice.</exception>
    public void Partition(params IReadOnlyList<string>[] groups)
    {
        ArgumentNullException.ThrowIfNull(groups);
        if (groups.SelectMany(group => group).CountBy(name => name).FirstOrDefault(n => n.Value > 1).Key is { } twice)
        {
            throw new ArgumentException($"The node {twice} is listed twice. Put it into one group.", nameof(groups));
        }

        _network.Partition(groups.Select(group => group.Select(Layout.PortOf)));
    }

    /// <summary>Cuts one node off from all others, replacing any earlier partition.</summary>
    public void Isolate(string name) => Partition([name]);

    /// <summary>
    /// Drops all traffic between two nodes, which still reach the others. Adds to earlier cuts and to the partition.
    /// </summary>
    /// <exception cref="ArgumentException">Both names are the same.</exception>
    public void CutLink(string first, string second) => _network.CutLink(
        Layout.PortOf(first),
        first != second ? Layout.PortOf(second) : throw new ArgumentException("Name two nodes.", nameof(second)));

    /// <summary>Ends the partition, and repairs all links.</summary>
    public void Heal() => _network.Heal();

    /// <summary>
    /// Waits until the running nodes all reach each other, are Up, and are the only members of their Akka.Cluster.
    /// After a crash, a partition or a cut link, that is when the split brain resolver has finished.
    /// </summary>
    /// <returns>The running nodes, ordered by name; none if all were downed.</returns>
    /// <exception cref="InvalidOperationException">The nodes form no Akka.Cluster.</exception>
    public async Task<IReadOnlyList<TestNode>> SettleAsync()
    {
        if (!_options.HasAkkaCluster)
        {
            throw new InvalidOperationException("There is no Akka.Cluster. Set MembersFromAkkaCluster.");
        }

        TestNode[] running = [];
        await UntilAsync("the running nodes are up in one Akka.Cluster", () =>
        {
            running = [.. Nodes.Where(node => node.IsRunning)];
            return Task.FromResult(running.GroupBy(node => IsConnected(node.Name)).All(group => AreUp([.. group])));
        }).ConfigureAwait(false);
        return running;

        bool AreUp(TestNode[] nodes)
        {
            HashSet<(UniqueAddress, MemberStatus)> expected =
                [.. nodes.Select(node => (Cluster.Get(node.System).SelfUniqueAddress, MemberStatus.Up))];
            return nodes.All(node => nodes.All(other => Connects(node, other))
                && Cluster.Get(node.System).State is { Unreachable.Count: 0 } state
                && expected.SetEquals(state.Members.Select(member => (member.UniqueAddress, member.Status))));
        }
    }

    /// <summary>
    /// Starts a node that was stopped, crashed or downed, at its address and with its data. It catches up later.
    /// </summary>
    /// <param name="name">The node.</param>
    /// <param name="hocon">Settings of this incarnation alone.</param>
    /// <exception cref="InvalidOperationException">The node is running.</exception>
    /// <inheritdoc cref="HarmonyDb.Get" path="/exception"/>
    public async Task<TestNode> StartNodeAsync(string name, string hocon = "")
    {
        ObjectDisposedException.ThrowIf(_isDisposed != 0, this);
        if (_nodes.TryGetValue(name, out TestNode? old))
        {
            await (old.IsRunning
                ? throw new InvalidOperationException($"The node {name} is running. Stop or crash it first.")
                : StopAsync(name)).ConfigureAwait(false);
        }

        _network.SetCrashed(Layout.PortOf(name), false);
        Address[] seeds = [.. Nodes.Where(other => other.IsRunning && IsConnected(other.Name) == IsConnected(name))
            .Select(other => other.Address)];
        TestNode node = await CreateNodeAsync(name, hocon).ConfigureAwait(false);
        try
        {
            await StartApplicationAsync(node, seeds is [] ? [node.Address] : seeds).ConfigureAwait(false);
            return node;
        }
        catch
        {
            await CrashAsync(name).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Stops a node gracefully: its coordinated shutdown runs, and a leader transfers leadership first.
    /// </summary>
    /// <inheritdoc cref="this[string]" path="/exception"/>
    public Task StopAsync(string name) =>
        Task.WhenAll(Remove(name).StopAsync(), _servers.StopAsync(name, isGraceful: true));

    /// <summary>
    /// Ends a node as <c>kill -9</c> would: peers are not notified, no coordinated shutdown runs, and the next start
    /// recovers from the log.
    /// </summary>
    /// <inheritdoc cref="this[string]" path="/exception"/>
    public Task CrashAsync(string name)
    {
        TestNode node = Remove(name);
        _network.SetCrashed(Layout.PortOf(name), true);
        return Task.WhenAll(node.CrashAsync(), _servers.StopAsync(name, isGraceful: false));
    }

    /// <summary>Stops a node gracefully, unless it is stopped or crashed already, and starts it again.</summary>
    /// <returns>The new incarnation.</returns>
    public async Task<TestNode> RestartAsync(string name)
    {
        await (_nodes.ContainsKey(name) ? StopAsync(name) : Task.CompletedTask).ConfigureAwait(false);
        return await StartNodeAsync(name).ConfigureAwait(false);
    }

    /// <summary>
    /// Adds a member to the databases without members of their own, and starts it. It votes once it has caught up. With
    /// <see cref="TestClusterOptions.MembersFromAkkaCluster"/> it joins later by itself, as a spare.
    /// </summary>
    /// <exception cref="HarmonyException">The cluster rejected the change, or has no quorum.</exception>
    public async Task<TestNode> AddMemberAsync()
    {
        string name = Layout.ReserveMember();
        if (_options.MembersFromAkkaCluster)
        {
            return await StartNodeAsync(name).ConfigureAwait(false);
        }

        TestNode leader = await LeaderAsync().ConfigureAwait(false);
        foreach (string? database in _options.Databases.Except(_options.DatabaseMembers.Keys).Prepend<string?>(null))
        {
            await HarmonyDb.Connect(leader.System, database)
                .AddMemberAsync(new AddMemberRequest(Layout.AddressOf(name))).ConfigureAwait(false);
        }

        return await StartNodeAsync(name).ConfigureAwait(false);
    }

    /// <summary>
    /// Waits until all running members follow one leader, and returns it. In a partition only the side that has a
    /// quorum counts.
    /// </summary>
    /// <param name="database">The database's name; null for the unnamed one.</param>
    public async Task<TestNode> LeaderAsync(string? database = null)
    {
        TestNode? leader = null;
        await UntilAsync("the members follow one leader", async () =>
        {
            (TestNode Node, NodeStatus Status)[] all = await StatusesAsync(database).ConfigureAwait(false);
            leader = (
                from candidate in all
                where candidate.Status.Role == "Leader"
                let side = all.Where(other => Connects(candidate.Node, other.Node)).Select(m => m.Status).ToList()
                let voters = candidate.Status.Members.Where(member => !member.IsLearner).Select(m => m.Id).ToList()
                where side.All(status => status.Leader == candidate.Status.Header.MemberId)
                    && 2 * side.Count(status => voters.Contains(status.Header.MemberId)) > voters.Count
                select candidate.Node).FirstOrDefault();
            return leader is not null;
        }).ConfigureAwait(false);
        return leader!;
    }

    /// <summary>Transfers leadership of the unnamed database, and retries a transfer that timed out.</summary>
    /// <param name="memberId">The voter that is to lead; 0 for any other.</param>
    /// <returns>The former leader.</returns>
    /// <exception cref="MembershipException">That member cannot lead.</exception>
    public Task<TestNode> MoveLeaderAsync(ulong memberId = 0) => MoveLeaderAsync(null, memberId);

    /// <summary>The same for a database; null is the unnamed one.</summary>
    [System.Diagnostics.CodeAnalysis.SuppressMessage("ApiDesign", "RS0026", Justification = "No call fits both.")]
    public async Task<TestNode> MoveLeaderAsync(string? database, ulong memberId = 0)
    {
        TestNode? leader = null;
        await UntilAsync("leadership is transferred", async () =>
        {
            leader = await LeaderAsync(database).ConfigureAwait(false);
            try
            {
                await HarmonyDb.Connect(leader.System, database).MoveLeaderAsync(memberId).ConfigureAwait(false);
                return true;
            }
            catch (HarmonyException e) when (e is OutcomeUnknownException
                or MembershipException { Reason: MembershipRefusal.TransferTimedOut or MembershipRefusal.NotLeader })
            {
                return false;
            }
        }).ConfigureAwait(false);
        return leader!;
    }

    /// <summary>
    /// Waits until all running members have applied the same log, and serve serializable reads of it.
    /// </summary>
    /// <param name="database">The database's name; null for the unnamed one.</param>
    public Task ConvergeAsync(string? database = null) =>
        UntilAsync("all members have applied the same log", async () =>
        {
            (TestNode Node, NodeStatus Status)[] all = await StatusesAsync(database).ConfigureAwait(false);
            if (!all.All(
                m =>
                    m.Status.AppliedIndex == all[0].Status.AppliedIndex && m.Status.AppliedIndex == m.Status.RaftIndex))
            {
                return false;
            }

            // A member that has just joined rejects reads until it knows how far the others are.
            await Task.WhenAll(all.Select(m => HarmonyDb.Connect(m.Node.System, database)
                .GetAsync(new byte[1], ReadConsistency.Serializable))).ConfigureAwait(false);
            return true;
        });

    /// <summary>Ends all nodes and deletes their data.</summary>
    /// <remarks>
    /// The nodes run their coordinated shutdown together; in an Akka.Cluster, only its last two phases. A node that
    /// reaches no majority of the members is crashed instead.
    /// </remarks>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) != 0)
        {
            return;
        }

        // The shutdown of a node without a quorum would wait for its last writes.
        TestNode[] served = [.. Nodes.Where(node => node.IsRunning && ReachesMajority(node))];
        var finished = new Rendezvous(served.Select(node => Layout.PortOf(node.Name)));
        _network.IsClosing = true;
        await Task.WhenAll(Nodes.Select(node => served.Contains(node)
            ? Remove(node.Name).StopWithClusterAsync(() => finished.ArriveAsync(Layout.PortOf(node.Name)))
            : CrashAsync(node.Name))).ConfigureAwait(false);
        await _servers.DisposeAsync().ConfigureAwait(false);
        Layout.Dispose();
    }

    internal async Task StartAllAsync()
    {
        _network.Listening = new Rendezvous(Layout.Founders.Select(Layout.PortOf));

        // ActorSystem.Create blocks until all founders listen, so each needs a thread.
        TestNode[] founders = await Task.WhenAll(Layout.Founders.Select(name => Task.Factory.StartNew(
            () => CreateNodeAsync(name, ""), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default).Unwrap())).ConfigureAwait(false);
        foreach (TestNode node in founders)
        {
            await StartApplicationAsync(node, [founders[0].Address]).ConfigureAwait(false);

            // A node that asks the seed node too early asks again only after a timeout.
            await UntilAsync("the first node has formed the Akka.Cluster", () => Task.FromResult(
                !_options.HasAkkaCluster || !Cluster.Get(founders[0].System).State.Members.IsEmpty))
                .ConfigureAwait(false);
        }

        foreach (string name in Layout.WithoutData)
        {
            await StartNodeAsync(name).ConfigureAwait(false);
        }

        // The spares start after the bootstrap, so that the first nodes vote.
        await AllServeAsync().ConfigureAwait(false);
        for (int i = 0; i < _options.Spares; i++)
        {
            await AddMemberAsync().ConfigureAwait(false);
        }

        await (_options.Spares > 0 ? AllServeAsync() : Task.CompletedTask).ConfigureAwait(false);
        await (_options.HasAkkaCluster ? SettleAsync() : Task.CompletedTask).ConfigureAwait(false);
        foreach (string name in Layout.Connected)
        {
            await StartNodeAsync(name).ConfigureAwait(false);
            await (_options.HasAkkaCluster ? SettleAsync() : Task.CompletedTask).ConfigureAwait(false);
        }
    }

    private async Task<TestNode> CreateNodeAsync(string name, string hocon)
    {
        try
        {
            Config config = IsConnected(name)
                ? Layout.ConfigOfConnected(database => _servers.ConnectionStringOf(name, database))
                : Layout.ConfigOf(name);
            return _nodes[name] = await TestNode.StartAsync(
                name,
                _options.SystemName,
                Layout.AddressOf(name),
                HarmonyConfig.Parse(hocon).WithFallback(config),
                _network).ConfigureAwait(false);
        }
        finally
        {
            // The others must not wait for a node that has failed.
            _ = _network.Listening.ArriveAsync(Layout.PortOf(name));
        }
    }

    private async Task StartApplicationAsync(TestNode node, Address[] seeds)
    {
        foreach (string? database in _options.NamedDatabases.Prepend<string?>(null))
        {
            LeaderKeeper.Add(HarmonyDb.Connect(node.System, database), Layout.PortOf(node.Name));
            if (_options.ConnectedNodes > 0)
            {
                await _servers.StartAsync(node, database).ConfigureAwait(false);
            }
        }

        if (_options.HasAkkaCluster)
        {
            Cluster.Get(node.System).JoinSeedNodes(seeds);
        }

        _options.NodeStarted?.Invoke(node);
    }

    private async Task AllServeAsync()
    {
        foreach (string? database in _options.NamedDatabases.Prepend<string?>(null))
        {
            await LeaderAsync(database).ConfigureAwait(false);
            if (_options.MembersFromAkkaCluster)
            {
                await ConvergeAsync(database).ConfigureAwait(false);
            }
        }
    }

    private TestNode Remove(string name)
    {
        TestNode node = this[name];
        _nodes.TryRemove(name, out _);
        return node;
    }

    private bool IsConnected(string name) => Layout.Connected.Contains(name);

    private bool ReachesMajority(TestNode node) =>
        2 * Members.Count(member => member.IsRunning && Connects(node, member)) > _options.Members;

    private bool Connects(TestNode first, TestNode second) =>
        _network.Connects(Layout.PortOf(first.Name), Layout.PortOf(second.Name));

    private Task<(TestNode, NodeStatus)[]> StatusesAsync(string? database) => Task.WhenAll(MembersOf(database)
        .Select(
            async node => (node, await HarmonyDb.Connect(node.System, database).StatusAsync().ConfigureAwait(false))));

    private async Task UntilAsync(string what, Func<Task<bool>> condition)
    {
        for (var waited = Stopwatch.StartNew(); waited.Elapsed < _options.Timeout;)
        {
            TestNode[] running = [.. Nodes.Where(node => node.IsRunning)];
            try
            {
                if (await condition().ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (RequestTimeoutException)
            {
                // A member is rebuilding its store, or catching up.
            }
            catch (NodeStoppedException) when (running.Any(node => !node.IsRunning))
            {
                // A member has just been downed.
            }

            await Task.Delay(PollInterval).ConfigureAwait(false);
        }

        throw new TimeoutException($"Timed out after {_options.Timeout.TotalSeconds} s of waiting until {what}. "
            + $"Running nodes: {string.Join(", ", Nodes.Where(node => node.IsRunning))}.");
    }
}
