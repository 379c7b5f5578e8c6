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

    private static readonly string[] Names = ["n1", "n2", "n3"];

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
    public async Task InitialCluster_RestoredTwiceFromOneFile_IsANewTimelineEachTime_AndSurvivesAFailover()
    {
        await SaveAndLoseAsync("snapshot", keys: 20);
        ResponseHeader earlier = default;
        for (int round = 0; round < 2; round++)
        {
            await LoseAllAsync();
            Array.ForEach(Names, name => RestoreAsOneOfAll("snapshot", name));

            // The first member alone must not acknowledge a write.
            EmbeddedNode first = await StartAsync("n1", joins: false, Names);
            Assert.Contains("1 of 3 members", first.Database.Readiness.IfReadable.Text, StringComparison.Ordinal);
            Task<PutResult> put = first.PutAsync("after", "1");
            EmbeddedNode third = await StartAsync("n3", joins: false, Names);
            ResponseHeader header = (await put).Header;

            Assert.NotEqual(earlier.ClusterId, header.ClusterId);
            Assert.True(header.Revision > earlier.Revision + 1);
            Assert.Equal(20, (await third.PrefixAsync("before")).Count);
            earlier = header;
        }

        EmbeddedNode second = await StartAsync("n2", joins: false, Names);
        await Poll.UntilAsync(
            "all vote", async () => (await _nodes["n1"].Database.StatusAsync()).Members.All(m => !m.IsLearner));
        await Poll.UntilAsync("the wait is over for good", () => MajorityMark.NamesIn(_folder.File("n1")) is []);
        await StopAsync("n1");
        await second.PutAsync("after", "2");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task InitialCluster_WhoseFirstMemberLacksThatSnapshot_ServesNeitherAnEmptyNorAnotherDatabase()
    {
        await SaveAndLoseAsync("monday", keys: 1);
        await SaveAndLoseAsync("tuesday", keys: 2);
        Assert.Equal(0UL, RestoreAsOneOfAll("tuesday", "n2").ClusterId);
        RestoreAsOneOfAll("tuesday", "n3");
        EmbeddedNode second = await StartAsync("n2", joins: false, Names);
        await StartAsync("n3", joins: false, Names);

        EmbeddedNode empty = await StartAsync("n1", joins: false, Names);
        Assert.Contains("gets its data from n1", (await empty.Database.Completion).Reason, StringComparison.Ordinal);

        await StopAsync("n1");
        Directory.Delete(_folder.File("n1"), recursive: true);
        RestoreAsOneOfAll("monday", "n1");
        await StartAsync("n1", joins: false, Names);
        Assert.Contains("another snapshot", (await second.Database.Completion).Reason, StringComparison.Ordinal);
    }

    private RestoredMember RestoreAsOneOfAll(string file, string name) => SnapshotFile.Restore(
        _folder.File(file),
        _folder.File(name),
        new NewClusterOptions { Name = name, InitialCluster = Names.OrderDescending().ToDictionary(n => n, Address) });

    private async Task SaveAndLoseAsync(string file, int keys)
    {
        EmbeddedNode old = await StartAsync("n1", "n1");
        await FillAsync(old, "before", keys);
        await old.SaveAsync(_folder.File(file));
        await LoseAllAsync();
    }

    private async Task LoseAllAsync()
    {
        await Task.WhenAll(_nodes.Keys.ToArray().Select(StopAsync));
        Array.ForEach(Directory.GetDirectories(_folder.FullPath), path => Directory.Delete(path, recursive: true));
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
