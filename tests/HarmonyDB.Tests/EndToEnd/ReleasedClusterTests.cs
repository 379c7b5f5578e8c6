using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Three members with the data and the cluster version of an old release stop and start, also with one of them missing.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class ReleasedClusterTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(3);
    private readonly List<ActorSystem> _running = [];
    private string _founder = "";

    public static TheoryData<string, bool> Cases()
    {
        TheoryData<string, bool> cases = new() { { "0.1.0", false }, { "0.9.0", false } };
        for (int minor = 1; minor <= 10; minor++)
        {
            cases.Add($"0.{minor}.0", true);
        }

        return cases;
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopAsync();
        _folder.Dispose();
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task StopAndStart_ServesAllData(string release, bool isOneMissing)
    {
        (long revision, Content expected) = await GrowAsync(release);

        HarmonyDb[] members = [.. Enumerable.Range(isOneMissing ? 1 : 0, isOneMissing ? 2 : 3).Select(i => Start(i))];

        await members[0].Streams("later").AppendAsync(new AppendRequest("a", [new StreamEvent(1, "x"u8.ToArray())]));
        Assert.Equal(expected, await ReadAsync(members[1], revision));
        if (isOneMissing)
        {
            // The missing member may come back with the last release.
            Assert.Equal(ClusterVersion.Oldest, (await members[0].StatusAsync()).ClusterVersion);
            members = [Start(0)];
        }

        await Poll.UntilAsync(
            "the version rises", async () => (await members[0].StatusAsync()).ClusterVersion == ClusterVersion.Newest);
        Assert.Equal(expected, await ReadAsync(members[0], revision));
    }

    [Fact]
    public async Task Version_HeldByAMemberThatThenStops_StaysAndIsExplained_UntilItIsFinalized()
    {
        const string Hold = "added2 has auto-upgrade off";
        await GrowAsync("0.9.0");
        var append = new AppendRequest("a", [new StreamEvent(1, "x"u8.ToArray())]);
        Start(2, "harmony.cluster.auto-upgrade = off");
        HarmonyDb[] members = [Start(0), Start(1)];
        await Poll.UntilAsync("both know of the hold", () => members.All(
            member => member.Readiness.IfReadable.Text?.Contains(Hold, StringComparison.Ordinal) == true));

        await _running[0].Terminate();

        // A silence of two seconds lets the version rise past a member that was never heard.
        TimeSpan silent = members[0].LocalNode.Clock() + TimeSpan.FromSeconds(5);
        await Poll.UntilAsync("it has long been silent", () => members[0].LocalNode.Clock() > silent);
        ClusterVersionException refusal =
            await Assert.ThrowsAsync<ClusterVersionException>(() => members[0].Streams("later").AppendAsync(append));
        Assert.Contains(Hold, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(ClusterVersion.Oldest, await members[1].FinalizeUpgradeAsync());
        Assert.True((await members[0].Streams("later").AppendAsync(append)).Succeeded);
    }

    private static async Task<Content> ReadAsync(HarmonyDb member, long revision)
    {
        JournalStatistics journal = await member.Streams().StatisticsAsync();
        KeyspaceHashResult keys = await member.HashKeyspaceAsync(revision);
        return new Content($"{keys.Hash}", journal.Streams, journal.Position, journal.Snapshots);
    }

    // The releases have recorded one member. With the version held, two more copy it in that release's format.
    private async Task<(long Revision, Content Content)> GrowAsync(string release)
    {
        const string Held = "harmony.cluster.auto-upgrade = off";
        ReleasedArchive.Extract(release, _folder.FullPath);
        _founder = IdentityFile.Read(new SystemDisk(), _folder.File("data"))!.Name;
        HarmonyDb founder = Start(0, $"{Held}, harmony.cluster.members = [{Member(0)}]");
        ResponseHeader header = (await founder.RangeAsync(new RangeRequest("any"u8.ToArray()))).Header;
        int version = (await founder.StatusAsync()).ClusterVersion;
        Content content = await ReadAsync(founder, header.Revision);
        await founder.UpdateMemberAsync(header.MemberId, Address(0));
        for (int added = 1; added <= 2; added++)
        {
            await founder.AddMemberAsync(new AddMemberRequest(Address(added)));
            Start(added, $"{Held}, harmony.cluster.join = on");
            await Poll.UntilAsync(
                "it votes", async () => (await founder.StatusAsync()).Members.All(member => !member.IsLearner));
        }

        await founder.PutAsync("grown"u8.ToArray(), default);
        Assert.Equal(version, (await founder.StatusAsync()).ClusterVersion);
        await StopAsync();
        return (header.Revision, content);
    }

    private string Address(int index) => $"127.0.0.1:{_ports[index]}";

    private string NameOf(int index) => index == 0 ? _founder : $"added{index}";

    private string Member(int index) => $"{{ name = \"{NameOf(index)}\", raft-address = \"{Address(index)}\" }}";

    private HarmonyDb Start(int index, string settings = "")
    {
        Config config = HarmonyConfig.Parse($"""
            akka.loglevel = OFF
            harmony.name = "{NameOf(index)}"
            harmony.data-dir = {HoconPath.Quote(_folder.File(index == 0 ? "data" : NameOf(index)))}
            harmony.cluster.members = [{Member(0)}, {Member(1)}, {Member(2)}]
            harmony.limits.request-timeout = 30s
            harmony.compaction.mode = off
            {settings}
            """);
        _running.Add(ActorSystem.Create("harmony", HarmonyConfig.ForActorSystem(config)));
        return HarmonyDb.Get(_running[^1]);
    }

    private async Task StopAsync()
    {
        await Task.WhenAll(_running.Select(system => system.Terminate()));
        _running.Clear();
    }

    private sealed record Content(string KeysHash, long Streams, long Position, long Snapshots);
}
