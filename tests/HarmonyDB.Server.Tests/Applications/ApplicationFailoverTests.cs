using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>An application behind a balancer, in front of a leader and a learner.</summary>
[Trait("Speed", "Slow")]
public sealed class ApplicationFailoverTests(ApplicationFailoverTests.Members members)
    : IClassFixture<ApplicationFailoverTests.Members>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task LostResponsesAndCuts_LeaveWritesOnceAndInOrder_AndAWatchWhole(bool throughFollower)
    {
        byte[] key = [1, throughFollower ? (byte)1 : (byte)0];
        using var balancer = new Balancer(throughFollower ? members.Follower.Url : members.Leader.Url);
        await using var app = new ConnectedApplication(balancer.Url, "root");
        long start = (await app.Database.PutAsync(new(key, default))).Header.Revision;
        Task<List<int>> watched = app.Database.WatchAsync(new(key) { StartRevision = start + 1 })
            .SelectMany(response => response.Events).Select(e => BitConverter.ToInt32(e.KeyValue.Value.Span))
            .Take(900).ToListAsync().AsTask();

        for (int first = 0; first < 900; first += 300)
        {
            balancer.Mute();
            Task<PutResult[]> writes = Task.WhenAll(Enumerable.Range(first, 300).Select(
                i => app.Database.PutAsync(new(key, (byte[])[.. BitConverter.GetBytes(i), .. new byte[4000]]))));
            await Poll.UntilAsync("a write whose response is lost", async () => await VersionAsync(key) > first + 1);
            balancer.Cut();
            Assert.Equal(
                Enumerable.Range(first + 1, 300), (await writes).Select(p => (int)(p.Header.Revision - start)));
        }

        Assert.Equal(Enumerable.Range(0, 900), await watched.WaitAsync(AuthNode.WaitLimit));
        Assert.Equal(901, await VersionAsync(key));
    }

    [Fact]
    public async Task Application_FindsTheLeader_AndLeavesConnectionsThatFallSilent()
    {
        using var balancer = new Balancer(members.Follower.Url);
        await using var app = new ConnectedApplication(balancer.Url, "root");
        Assert.NotEqual("Leader", (await app.Database.StatusAsync()).Role);

        balancer.Targets = [members.Follower.Url, members.Leader.Url];
        await Poll.UntilAsync("the leader", async () => (await app.Database.StatusAsync()).Role == "Leader");
        balancer.Mute();
        await app.Database.PutAsync(new(new byte[] { 2 }, default));

        Assert.Equal(1, await VersionAsync([2]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task SlowLink_CarriesALargeWriteOnce_WhicheverLinkOpensFirst(int secondsOfFirstConnection)
    {
        var node = new AuthNode { MaxRequestBytes = 900 << 10 };
        await node.StartAsync();
        try
        {
            using var link = new Balancer(node.Url)
            {
                TimePerByte = TimeSpan.FromMicroseconds(3),
                FirstConnectionDelay = TimeSpan.FromSeconds(secondsOfFirstConnection),
            };
            await using var app = new ConnectedApplication(link.Url, user: null);

            await app.Database.PutAsync(new(new byte[] { 3 }, new byte[900_000]));
            await app.Database.PutAsync(new(new byte[] { 3 }, default));

            Assert.InRange(link.SentBytes, 900_000, 1_500_000);
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public async Task AnotherDatabase_BesideTheFirst_IsLoggedAndNeverUsed()
    {
        var other = new AuthNode();
        await other.InitializeAsync();
        try
        {
            using var balancer = new Balancer(members.Follower.Url);
            await using var app = new ConnectedApplication(balancer.Url, "root");
            await app.Database.AlarmsAsync();
            balancer.Targets = [other.Url];
            await app.LogsAsync("has another database");

            balancer.Cut();
            await app.LogsAsync("keeps trying");

            IHarmonyDb db = app.Database.WithTimeout(TimeSpan.FromMilliseconds(500));
            await Assert.ThrowsAsync<RequestTimeoutException>(() => db.GetAsync(new byte[] { 4 }));
            await Assert.ThrowsAsync<RequestTimeoutException>(() => db.PutAsync(new(new byte[] { 4 }, default)));
        }
        finally
        {
            await other.DisposeAsync();
        }
    }

    private async Task<long> VersionAsync(byte[] key) => (await members.Leader.Database.GetAsync(key))!.Version;

    public sealed class Members : IAsyncLifetime
    {
        public Members() => Follower = new AuthNode { Joins = Leader };

        public AuthNode Leader { get; } = new();

        public AuthNode Follower { get; }

        public async Task InitializeAsync()
        {
            await Leader.InitializeAsync();
            await Leader.Root.MemberAddAsync(
                new() { PeerURLs = { $"http://{Follower.RaftAddress}" }, IsLearner = true });
            await Follower.StartAsync();
        }

        public async Task DisposeAsync()
        {
            await Follower.DisposeAsync();
            await Leader.DisposeAsync();
        }
    }
}
