using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// A cluster that begins with a snapshot, whose log begins where the snapshot ends: a node that joins it, or comes back
/// late, has no entry to start from.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class RestoredClusterTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 120_000;

    private readonly LeaderKeeper _keeper = new();
    private readonly TemporaryFolder _folder = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(3);
    private readonly Dictionary<string, EmbeddedNode> _nodes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Values.Select(n => n.StopAsync()));
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R49_ClusterMadeOfASnapshot_WhoJoinsAndWhoWasAwayForLongHaveAllOfIt()
    {
        EmbeddedNode old = await StartAsync("n1", "n1");
        await FillAsync(old, "before", 50);
        string file = _folder.File("snapshot");
        await old.SaveAsync(file);
        SnapshotFile.Restore(file, _folder.File("n2"), "n2", Address("n2"), []);
        EmbeddedNode first = await StartAsync("n2", "n2");
        await FillAsync(first, "between", 50);

        // A learner, so that the first member alone is a quorum while it is away.
        await first.Database.AddMemberAsync(new AddMemberRequest(Address("n3")) { IsLearner = true });
        EmbeddedNode joined = await StartAsync("n3", "n2", "n3");
        await EqualContentAsync(first, joined);

        _nodes.Remove("n3");
        await joined.StopAsync();
        string log = Path.Combine(_folder.File("n2"), "log");
        string[] known = Directory.GetFiles(log);
        for (int round = 0; known.Any(File.Exists); round++)
        {
            Assert.True(round < 100, "The log is never shortened.");
            await FillAsync(first, $"away{round:d2}", 50);
        }

        joined = await StartAsync("n3", "n2", "n3");
        await EqualContentAsync(first, joined);
        Assert.Equal((50L, 50L), (
            (await joined.PrefixAsync("before", serializable: true)).Count,
            (await joined.PrefixAsync("between", serializable: true)).Count));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task ClusterRestoredForAnotherAddressThanItsMemberHas_IsJoinedAllTheSame()
    {
        EmbeddedNode old = await StartAsync("n1", "n1");
        await FillAsync(old, "before", 50);
        string file = _folder.File("snapshot");
        await old.SaveAsync(file);
        SnapshotFile.Restore(
            file, _folder.File("n2"), "n2", Address("n2").Replace("127.0.0.1", "localhost", StringComparison.Ordinal),
            []);
        EmbeddedNode first = await StartAsync("n2", "n2");
        await first.Database.AddMemberAsync(new AddMemberRequest(Address("n3")));
        EmbeddedNode joined = await StartAsync("n3", "n2", "n3");
        await Poll.UntilAsync(
            "the other one votes", async () => (await first.Database.StatusAsync()).Members.All(m => !m.IsLearner));
        await EqualContentAsync(first, joined);

        // The votes find it, too.
        _nodes.Remove("n2");
        await first.StopAsync();
        first = await StartAsync("n2", "n2");
        await first.PutAsync("after", "it");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task InitialCluster_EachMemberRestoredFromOneFile_AreOneClusterThatSurvivesAFailover()
    {
        string[] names = ["n1", "n2", "n3"];
        EmbeddedNode old = await StartAsync("n1", "n1");
        await FillAsync(old, "before", 20);
        await old.SaveAsync(_folder.File("snapshot"));
        await StopAsync("n1");
        Directory.Delete(_folder.File("n1"), recursive: true);
        foreach (string name in names)
        {
            var options = new NewClusterOptions { Name = name, InitialCluster = names.ToDictionary(n => n, Address) };
            SnapshotFile.Restore(_folder.File("snapshot"), _folder.File(name), options);
        }

        // A majority serves without the first listed member.
        EmbeddedNode third = await StartAsync("n3", joins: false, names);
        EmbeddedNode second = await StartAsync("n2", joins: false, names);
        await third.PutAsync("after", "1");
        EmbeddedNode first = await StartAsync("n1", joins: false, names);
        await EqualContentAsync(second, first);
        NodeStatus status = await first.Database.StatusAsync();
        Assert.Equal(names, status.Members.Where(m => !m.IsLearner).Select(m => m.Name));

        await StopAsync(status.Members.Single(m => m.Id == status.Leader).Name == "n2" ? "n2" : "n3");
        await first.PutAsync("after", "2");
        Assert.Equal(20, (await first.PrefixAsync("before")).Count);
    }

    private async Task StopAsync(string name)
    {
        _nodes.Remove(name, out EmbeddedNode? node);
        await node!.StopAsync();
    }

    private static Task FillAsync(EmbeddedNode node, string prefix, int count) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(i => node.PutAsync($"{prefix}/{i:d2}", new string('x', 8000))));

    private static async Task EqualContentAsync(EmbeddedNode first, EmbeddedNode other)
    {
        await first.CatchUpAsync();
        await Poll.UntilAsync("the other member has applied what the first has, and answers from it", async () =>
            (await other.Database.StatusAsync()).AppliedIndex == (await first.Database.StatusAsync()).AppliedIndex
            && await other.AnswersAsync());
        Assert.Equal(await first.ContentAsync(), await other.ContentAsync());
    }

    private string Address(string name) => $"127.0.0.1:{_ports[name[1] - '1']}";

    private Task<EmbeddedNode> StartAsync(string name, params string[] listed) =>
        StartAsync(name, joins: listed.Length > 1, listed);

    // Small enough that some hundred writes of 8 KiB are more than the log keeps.
    private async Task<EmbeddedNode> StartAsync(string name, bool joins, string[] listed) =>
        _nodes[name] = await EmbeddedNode.StartAsync(ConfigurationFactory.ParseString($$"""
        harmony {
          name = {{name}}
          data-dir = {{HoconPath.Quote(_folder.File(name))}}
          cluster {
            birth-probe-interval = 50ms
            join = {{(joins ? "on" : "off")}}
            members = [{{string.Join(", ", listed.Select(n => $"{{ name = {n}, raft-address = \"{Address(n)}\" }}"))}}]
          }
          limits { max-request-bytes = 64KiB, request-timeout = 30s }
          raft { max-append-bytes = 64KiB, max-tail-bytes = 1MiB }
          log { segment-bytes = 256KiB, retain-bytes = 1MiB, retain-for-followers-bytes = 1MiB }
          store { checkpoint-bytes = 1MiB, checkpoint-interval = 1s }
        }
        """), _keeper);
}
