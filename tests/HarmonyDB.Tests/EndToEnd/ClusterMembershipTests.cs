using System.Security.Cryptography;
using Akka.Cluster;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Nodes that know nothing but seed nodes: they found a cluster, take later ones in, and replace one that stays away.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class ClusterMembershipTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 180_000;

    private readonly LeaderKeeper _keeper = new();
    private readonly TemporaryFolder _folder = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(7);
    private readonly List<EmbeddedNode> _nodes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(n => n.StopAsync()));
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Nodes_OfAnAkkaCluster_AreBornTogether_TakeALaterOneIn_AndPutItInThePlaceOfOneThatIsGone()
    {
        await StartThreeAsync();

        _nodes.Add(await StartAsync(3));
        await Poll.UntilAsync("the fourth learns", () => MembersAsync(_nodes[3], voters: 3, learners: 1));

        EmbeddedNode gone = _nodes[1];
        _nodes.Remove(gone);
        await gone.StopAsync();
        await Poll.UntilAsync("the fourth votes in its place", () => MembersAsync(_nodes[^1], voters: 3, learners: 0));
        NodeStatus status = await _nodes[^1].Database.StatusAsync();
        Assert.DoesNotContain(status.Members, m => m.RaftAddress == $"127.0.0.1:{_ports[1]}");
        Assert.Equal("1", await _nodes[^1].GetAsync("before"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Node_ThatHasJustCome_SaysNeverThatNothingIsThere()
    {
        await StartThreeAsync();

        EmbeddedNode late = await EmbeddedNode.StartAsync(
            ConfigurationFactory.ParseString("harmony.cluster.join = off").WithFallback(Configuration(3)));
        _nodes.Add(late);
        await Poll.UntilAsync("it has what there is", () => HasAsync(late, "before"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R9_Member_WhoseFolderWasEmptied_GetsItsPlaceAgainWithoutASpare()
    {
        await StartThreeAsync();
        await _nodes[2].StopAsync();
        _nodes.RemoveAt(2);
        Directory.Delete(_folder.File("n2"), recursive: true);

        EmbeddedNode back = await StartAsync(2);
        _nodes.Add(back);
        await Poll.UntilAsync("it votes again, as another member", async () =>
            (await back.Database.StatusAsync()).Header.MemberId > 3
            && await MembersAsync(back, voters: 3, learners: 0));
        Assert.Equal("1", await back.GetAsync("before"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task A7_SeedNodeThatRestarts_FoundsAnotherAkkaCluster_AndNoOtherDatabase()
    {
        await StartThreeAsync();
        string born = await BelongingAsync(_nodes[0]);

        // It is the only seed node, so it finds no cluster to join, and joins itself; the other two stay with each
        // other.
        await _nodes[0].StopAsync();
        EmbeddedNode seed = _nodes[0] = await StartAsync(0);
        await Poll.UntilAsync("the seed node is alone in its Akka.Cluster", () =>
        {
            ClusterEvent.CurrentClusterState state = Cluster.Get(seed.System).State;
            return Task.FromResult(state.Members.Count == 1 && state.Members.Single().Status == MemberStatus.Up);
        });
        Assert.True(Cluster.Get(_nodes[1].System).State.Members.Count > 1);

        await _nodes[1].PutAsync("after", "2");
        Assert.Equal("2", await seed.GetAsync("after"));
        foreach (EmbeddedNode node in _nodes)
        {
            Assert.Equal(born, await BelongingAsync(node));
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task W4_LogIsDamaged_NodeOfAnAkkaClusterComesBackInItsOwnPlace()
    {
        await StartThreeAsync();
        await _nodes[2].StopAsync();
        _nodes.RemoveAt(2);
        await DamageEndToEndTests.DamageEndOfLogAsync(_folder.File("n2"));

        EmbeddedNode back = await StartAsync(2);
        _nodes.Add(back);
        await Poll.UntilAsync("it votes again, as another member", async () =>
            (await back.Database.StatusAsync()).Header.MemberId > 3
            && await MembersAsync(back, voters: 3, learners: 0));
        Assert.Equal("1", await back.GetAsync("before"));
        Assert.Contains(
            Directory.GetFiles(Path.Combine(_folder.File("n2"), "quarantine")),
            f => f.EndsWith(".log", StringComparison.Ordinal));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Node_WhoseDatabaseStoppedWhileItsHostLivesOn_IsReplaced()
    {
        foreach (int position in Enumerable.Range(0, 3))
        {
            _nodes.Add(await StartAsync(position));
        }

        await Poll.UntilAsync("the three voted", () => MembersAsync(_nodes[0], voters: 3, learners: 0));
        _nodes.Add(await StartAsync(3));
        await Poll.UntilAsync("the fourth learns", () => MembersAsync(_nodes[3], voters: 3, learners: 1));
        await _nodes[1].Database.StopAsync();
        string spare = $"127.0.0.1:{_ports[3]}";
        await Poll.UntilAsync("the fourth votes", () => HasStatusAsync(
            _nodes[3], status => status.Members.Any(m => m.RaftAddress == spare && !m.IsLearner)));
        await Poll.UntilAsync("the one without a database does not", async () =>
            (await _nodes[3].Database.StatusAsync())
                .Members.All(m => m.RaftAddress != $"127.0.0.1:{_ports[1]}" || m.IsLearner));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Directories_AllStartAtNewAddresses_AndACopyStops()
    {
        await StartThreeAsync();
        await StopAllAsync();
        Directory.CreateDirectory(_folder.File("n6"));
        foreach (string file in Directory.GetFiles(_folder.File("n1"), "*", SearchOption.AllDirectories))
        {
            string copy = Path.Combine(_folder.File("n6"), Path.GetRelativePath(_folder.File("n1"), file));
            Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
            File.Copy(file, copy);
        }

        foreach (int position in Enumerable.Range(0, 3))
        {
            Directory.Move(_folder.File($"n{position}"), _folder.File($"n{position + 3}"));
            _nodes.Add(await StartAsync(position + 3, seed: 3));
        }

        await Poll.UntilAsync("the cluster has learned the addresses", async () =>
            (await _nodes[0].Database.StatusAsync()).Members.Select(m => m.RaftAddress).Order()
                .SequenceEqual(_ports.Skip(3).Take(3).Select(port => $"127.0.0.1:{port}").Order()));
        Assert.Equal("1", await _nodes[2].GetAsync("before"));

        _nodes.Add(await StartAsync(6, seed: 3));
        NodeStopReason stop = await _nodes[3].Database.Completion;
        Assert.True(stop.Failed);
        Assert.Contains("is a copy of that of member", stop.Reason, StringComparison.Ordinal);
        await _nodes[1].PutAsync("after", "2");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task RemovedDirectory_ComesBack_SetsItsFilesAsideAndRejoins()
    {
        await StartThreeAsync();
        ulong id = (await _nodes[2].Database.StatusAsync()).Header.MemberId;
        await _nodes[2].StopAsync();

        // The stopped node may have led. A write waits for the next leader; a membership change is not sent twice.
        await _nodes[0].PutAsync("between", "2");
        await _nodes[0].Database.RemoveMemberAsync(id);

        EmbeddedNode back = _nodes[2] = await StartAsync(2);

        await Poll.UntilAsync("it votes again", async () => await MembersAsync(_nodes[0], voters: 3, learners: 0));
        Assert.Equal("1", await back.GetAsync("before"));
        Assert.True(File.Exists(Path.Combine(_folder.File("n2"), "quarantine", "1-removed-store.hdb")));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Backup_RestoredOnEveryNode_IsOneDatabase_AndItsSourceStopsWithItsFilesUntouched()
    {
        await StartThreeAsync();
        await _nodes[0].SaveAsync(_folder.File("backup"));
        await StopAllAsync();
        foreach (int position in Enumerable.Range(3, 3))
        {
            SnapshotFile.Restore(_folder.File("backup"), _folder.File($"n{position}"));
            _nodes.Add(await StartAsync(position, seed: 3));
        }

        await Task.WhenAll(_nodes.Select(node => Poll.UntilAsync("three vote", () => MembersAsync(node, 3, 0))));
        Assert.All(
            await Task.WhenAll(_nodes.Select(node => node.GetAsync("before"))), value => Assert.Equal("1", value));

        string[] before = Hashes(_folder.File("n1"));
        _nodes.Add(await StartAsync(1, seed: 3));
        NodeStopReason stop = await _nodes[3].Database.Completion;
        Assert.Contains("Two databases are in one Akka.Cluster", stop.Reason, StringComparison.Ordinal);
        Assert.Equal(before, Hashes(_folder.File("n1")));
        await _nodes[0].PutAsync("after", "2");

        static string[] Hashes(string directory) =>
        [
            .. Directory.GetFiles(Path.Combine(directory, "log")).Order(StringComparer.Ordinal)
                .Concat([Path.Combine(directory, "identity"), Path.Combine(directory, "store.hdb")])
                .Select(file => Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))),
        ];
    }

    [Fact]
    public void Settings_ForAkkaCluster_AreChecked()
    {
        const string On = "harmony.cluster.members-from-akka-cluster = on";
        Assert.Contains("lists this node alone", TestSettings.Problem(On), StringComparison.Ordinal);
        Assert.Contains(
            "must be odd", TestSettings.Problem("harmony.cluster.expected-members = 4"), StringComparison.Ordinal);
        var settings = NodeSettings.From(ConfigurationFactory.ParseString("""
            harmony {
              name = n1
              data-dir = "/simulated/n1"
              cluster.members = [{ name = n1, raft-address = "LocalHost:4053" }]
            }
            """ + "\n" + On));
        Assert.Equal(("localhost:4053", "localhost:4053"), (settings.Self.Name, settings.Self.RaftAddress));
    }

    [Fact]
    public async Task Start_WithoutAkkaCluster_SaysWhatToSet()
    {
        Config configuration = ConfigurationFactory.ParseString("akka.actor.provider = remote")
            .WithFallback(Configuration(0));

        ConfigurationProblemException problem = await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => EmbeddedNode.StartAsync(configuration));
        Assert.Contains("akka.actor.provider = cluster", problem.Message, StringComparison.Ordinal);
    }

    private static async Task<string> BelongingAsync(EmbeddedNode node)
    {
        NodeStatus status = await node.Database.StatusAsync();
        return $"{status.Header.ClusterId:x}: "
            + $"{string.Join(", ", status.Members.Select(m => $"{m.Id} at {m.RaftAddress}"))}";
    }

    /// <summary>Whether a node reads a key without asking the others; while it refuses to, it does not.</summary>
    private static async Task<bool> HasAsync(EmbeddedNode node, string key)
    {
        try
        {
            Assert.Equal(1, (await node.PrefixAsync(key, serializable: true)).Count);
            return true;
        }
        catch (RequestTimeoutException)
        {
            return false;
        }
    }

    private static Task<bool> MembersAsync(EmbeddedNode node, int voters, int learners) =>
        HasStatusAsync(node, status => status.Leader != 0
            && status.Members.Count(m => !m.IsLearner) == voters
            && status.Members.Count(m => m.IsLearner) == learners);

    private static async Task<bool> HasStatusAsync(EmbeddedNode node, Func<NodeStatus, bool> condition)
    {
        try
        {
            return condition(await node.Database.StatusAsync());
        }
        catch (RequestTimeoutException)
        {
            // The node is quarantining its files.
            return false;
        }
    }

    private async Task StartThreeAsync()
    {
        foreach (int position in Enumerable.Range(0, 3))
        {
            _nodes.Add(await StartAsync(position));
        }

        await Poll.UntilAsync("the three voted", () => MembersAsync(_nodes[0], voters: 3, learners: 0));
        await _nodes[0].PutAsync("before", "1");

        // A majority acknowledges the write, so the third node may still be uninitialized.
        await Task.WhenAll(_nodes.Select(node => node.CatchUpAsync()));
    }

    private async Task StopAllAsync()
    {
        await Task.WhenAll(_nodes.Select(node => node.StopAsync()));
        _nodes.Clear();
    }

    private Task<EmbeddedNode> StartAsync(int position, int seed = 0) =>
        EmbeddedNode.StartAsync(Configuration(position, seed), _keeper);

    private Config Configuration(int position, int seed = 0) => ConfigurationFactory.ParseString($$"""
        harmony {
          name = n{{position}}
          data-dir = {{HoconPath.Quote(_folder.File($"n{position}"))}}
          cluster {
            members-from-akka-cluster = on
            members = [{ name = n{{position}}, raft-address = "127.0.0.1:{{_ports[position]}}" }]
            join = {{(position < 3 ? "off" : "on")}}
            birth-probe-interval = 50ms
            replace-after = 4s
          }
          raft { election-timeout-min = 500ms, election-timeout-max = 1s }
          log.segment-bytes = 4MiB
          limits.request-timeout = 30s
        }
        akka {
          actor.provider = cluster
          coordinated-shutdown.run-by-actor-system-terminate = off
          cluster {
            roles = [harmony]
            downing-provider-class = ""
            seed-nodes = ["akka.tcp://harmony@127.0.0.1:{{_ports[seed]}}"]
            seed-node-timeout = 300ms
            retry-unsuccessful-join-after = 1s
            periodic-tasks-initial-delay = 100ms
            gossip-interval = 100ms
            leader-actions-interval = 100ms
            unreachable-nodes-reaper-interval = 100ms
            failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 4s }
          }
        }
        """);
}
