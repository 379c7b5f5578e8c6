using System.Reflection;
using Akka.Actor;
using Akka.Coordination;
using Akka.Event;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.Coordination;

/// <summary>Akka.NET's lease on three members and a node without data.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1063", Justification = "No subclass owns anything.")]
[System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA1816", Justification = "No subclass has a finalizer.")]
public abstract class HarmonyLeaseTests(HarmonyLeaseTests.Fixture fixture) : IDisposable
{
    private const string Short = "short-lease";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(50);

    private readonly TestCluster _cluster = fixture.Cluster;
    private readonly string _name = $"{Guid.NewGuid():N}";
    private readonly TaskCompletionSource<Exception> _lost = new();
    private readonly CancellationTokenSource _stopped = new();

    private IHarmonyDb Database => _cluster[fixture.Application].Database;

    private byte[] Key => Bytes($"/akka/leases/{_name}");

    public void Dispose()
    {
        _cluster.Heal();
        _stopped.Cancel();
        _stopped.Dispose();
    }

    [Fact]
    public async Task Lease_HasOneOwner_AndEachAcquisitionFencesTheOnesBefore()
    {
        (HarmonyLease first, HarmonyLease second) = (LeaseOn("n1"), LeaseOn(fixture.Application));
        var neighbour = (HarmonyLease)LeaseProvider.Get(_cluster["n1"].System)
            .GetLease(_name, HarmonyLease.ConfigPath, "other");

        Assert.True(await first.Acquire(_lost.SetResult));
        FencingToken token = first.Token!;
        Assert.Equal((true, false, false), (await first.Acquire(), await second.Acquire(), await neighbour.Acquire()));
        Assert.True(await neighbour.Release());
        Assert.Equal((true, false), (first.CheckLease(), second.CheckLease()));
        Assert.Equal(token, HarmonyLease.TokenOf(_cluster["n1"].System, _name));
        Assert.True((await Database.TxnAsync(new() { Compares = [token.ToCompare()] })).Succeeded);

        Assert.True(await first.Release());

        Assert.Equal((false, true), (first.CheckLease(), await second.Acquire()));
        Assert.Null(HarmonyLease.TokenOf(_cluster["n1"].System, _name));
        Assert.True(second.Token!.Value > token.Value);
        Assert.False((await Database.TxnAsync(new() { Compares = [token.ToCompare()] })).Succeeded);
        Assert.False(_lost.Task.IsCompleted);
    }

    [Fact]
    public async Task ThousandLeases_ShareOneLeaseOfTheDatabase()
    {
        Lease[] shards =
            [.. Enumerable.Range(0, 1000).Select(shard => LeaseOn(fixture.Application, suffix: $"-{shard}"))];

        Assert.All(await Task.WhenAll(shards.Select(shard => shard.Acquire())), Assert.True);

        RangeResult keys = await Database.RangeAsync(new(Key, RangeEnd.OfPrefix(Key)));
        Assert.Equal(1000, keys.Count);
        Assert.NotEqual(0, Assert.Single(keys.KeyValues.Select(key => key.Lease).Distinct()));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Holder_IsPartitioned_LosesItBeforeAnotherAcquires_WhichOutlastsTheElection()
    {
        TestNode leader = await _cluster.LeaderAsync();
        (HarmonyLease holder, HarmonyLease next) = (LeaseOn(leader.Name, Short), LeaseOn(fixture.Application));
        Assert.True(await holder.Acquire(_lost.SetResult));

        _cluster.Isolate(leader.Name);

        await Poll.UntilAsync("the other side has the lease", next.Acquire);
        Assert.False(holder.CheckLease());
        Assert.Contains("no renewal", (await _lost.Task.WaitAsync(Timeout)).Message, StringComparison.Ordinal);
        _cluster.Heal();
        Assert.False(await holder.Acquire());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Holder_Crashes_ItsNextIncarnationIsANewOwner()
    {
        Assert.True(await LeaseOn(fixture.Application).Acquire());
        await _cluster.CrashAsync(fixture.Application);
        await fixture.RestartApplicationAsync();
        HarmonyLease restarted = LeaseOn(fixture.Application);

        Assert.False(await restarted.Acquire());
        Assert.True(await restarted.Release());
        Assert.NotNull(await Database.GetAsync(Key));
    }

    [Fact]
    public async Task Holder_WasPaused_KnowsAtOnce_AndAcquiresWithANewToken()
    {
        var time = new ShiftedTime();
        HarmonyLease lease = LeaseWith(Database, time, Timeout);
        Assert.True(await lease.Acquire(_lost.SetResult));
        long before = lease.Token!.Value;

        time.Skip(TimeSpan.FromMinutes(7));
        Assert.True(lease.CheckLease());
        time.Skip(TimeSpan.FromMinutes(8));

        Assert.False(lease.CheckLease());
        await _lost.Task.WaitAsync(Timeout);
        Assert.False(await LeaseOn("n2").Acquire());
        Assert.True(await lease.Acquire());
        Assert.True(lease.Token!.Value > before);
    }

    [Fact]
    public async Task Renewal_CountsFromWhenItWasSent()
    {
        var time = new ShiftedTime();
        var response = new TaskCompletionSource<LeaseResult>();
        var sent = new TaskCompletionSource();
        IHarmonyDb slow = Intercepted.Create(Database, nameof(IHarmonyDb.KeepAliveAsync), _ =>
        {
            sent.TrySetResult();
            return response.Task;
        });
        HarmonyLease lease = LeaseWith(slow, time, Timeout);
        Assert.True(await lease.Acquire());
        await sent.Task.WaitAsync(Timeout);

        time.Skip(TimeSpan.FromMinutes(5));
        await Task.Run(() => response.SetResult(new LeaseResult(default, 1, TimeSpan.FromMinutes(10))));
        time.Skip(TimeSpan.FromMinutes(3));

        Assert.False(lease.CheckLease());
    }

    [Fact]
    public async Task Acquire_OutcomeStaysUnknown_TimesOut_AndItsKeyIsDeleted()
    {
        var written = new TaskCompletionSource();
        IHarmonyDb mute = Intercepted.Create(
            Database, nameof(IHarmonyDb.TxnAsync), args => TxnAsync((TxnRequest)args[0]!));
        HarmonyLease lease = LeaseWith(mute, TimeProvider.System, TimeSpan.FromMilliseconds(300));

        await Poll.UntilAsync("an attempt has written the key", async () =>
        {
            await Assert.ThrowsAsync<LeaseTimeoutException>(() => lease.Acquire());
            return written.Task.IsCompleted;
        });

        Assert.False(lease.CheckLease());
        await Poll.UntilAsync("another owner has it", LeaseOn("n2").Acquire);

        async Task<TxnResult> TxnAsync(TxnRequest request)
        {
            TxnResult result = await Database.TxnAsync(request);
            _ = request.Failure is [] || written.TrySetResult();
            return request.Failure is [] ? result : throw new OutcomeUnknownException("The response was lost.");
        }
    }

    [Fact]
    public async Task Transactions_AppliedLate_DoNotUndoALaterAcquisition()
    {
        var key = new LeaseKey(Text(Key), "owner");
        (TxnRequest lateTake, TxnRequest lateDelete) = (key.Take(0), key.Delete());
        TxnResult taken = await Database.TxnAsync(key.Take(0));

        Assert.False(LeaseKey.WasTaken(await Database.TxnAsync(lateTake)));
        await Database.TxnAsync(lateDelete);

        Assert.Equal(taken.Header.Revision, (await Database.GetAsync(Key))!.ModRevision);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Operator_DeletesTheKeyOrRevokesItsLease_TheHolderLosesIt(bool revokes)
    {
        HarmonyLease lease = LeaseWith(Database, TimeProvider.System, Timeout);
        Assert.True(await lease.Acquire(_lost.SetResult));

        await (revokes
            ? Database.RevokeLeaseAsync((await Database.GetAsync(Key))!.Lease)
            : (Task)Database.DeleteRangeAsync(new(Key)));

        await _lost.Task.WaitAsync(Timeout);
        Assert.False(lease.CheckLease());
        Assert.True(await lease.Acquire());
    }

    [Fact]
    public void BadSettings_AreAllReported()
    {
        var config = HarmonyConfig.Parse("database = a/b, key-prefix = \"\", heartbeat-timeout = 10ms");
        var settings = new LeaseSettings("name", "owner", new(TimeSpan.FromSeconds(1), Timeout, Timeout), config);

        var failure = Assert.Throws<ConfigurationProblemException>(
            () => new HarmonyLease(settings, (ExtendedActorSystem)_cluster["n1"].System));

        Assert.Equal(3, failure.Problems.Count);
    }

    private HarmonyLease LeaseOn(string node, string path = HarmonyLease.ConfigPath, string suffix = "") =>
        (HarmonyLease)LeaseProvider.Get(_cluster[node].System).GetLease(_name + suffix, path, node);

    // It is renewed only once, at its start, and trusts that for 8 minutes.
    private HarmonyLease LeaseWith(IHarmonyDb database, TimeProvider time, TimeSpan operationTimeout)
    {
        var own = new HarmonyLeaseSettings(
            null, "/akka/leases/", TimeSpan.FromMinutes(4), TimeSpan.FromMinutes(10), operationTimeout);
        var timeouts = new TimeoutSettings(own.HeartbeatInterval, own.HeartbeatTimeout, own.OperationTimeout);
        return new HarmonyLease(
            new LeaseSettings(_name, "owner", timeouts, HarmonyLease.DefaultConfig.GetConfig(HarmonyLease.ConfigPath)),
            new SessionSource(own, () => database, time, _stopped.Token),
            NoLogger.Instance);
    }

    public class Fixture : IAsyncLifetime
    {
        public TestCluster Cluster { get; private set; } = null!;

        public virtual string Application => "c1";

        public virtual Task RestartApplicationAsync() => Cluster.RestartAsync(Application);

        public virtual async Task InitializeAsync() => Cluster = await TestCluster.StartAsync(new()
        {
            StableLeader = true,
            NodesWithoutData = this is ConnectedFixture ? 0 : 1,
            ConnectedNodes = this is ConnectedFixture ? 1 : 0,
            Hocon = $$"""
                {{HarmonyLease.ConfigPath}} { heartbeat-timeout = 5m, lease-operation-timeout = 50s }
                {{Short}} {
                  lease-class = "HarmonyDB.Coordination.HarmonyLease, HarmonyDB"
                  heartbeat-timeout = 6s
                  heartbeat-interval = 200ms
                  lease-operation-timeout = 50s
                }
                """,
        });

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }

    /// <summary>A database of which one method is replaced.</summary>
    public class Intercepted : DispatchProxy
    {
        private Func<MethodInfo, object?[], object?> _invoke = null!;

        public static IHarmonyDb Create(IHarmonyDb database, string name, Func<object?[], object> replacement)
        {
            IHarmonyDb proxy = Create<IHarmonyDb, Intercepted>();
            ((Intercepted)proxy)._invoke = (method, args) =>
                method.Name == name ? replacement(args)
                : method.Name == nameof(IHarmonyDb.WithTimeout) ? proxy
                : method.Invoke(database, args);
            return proxy;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => _invoke(targetMethod!, args!);
    }

    public sealed class ConnectedFixture : Fixture
    {
        public override string Application => "a1";

        public override Task RestartApplicationAsync() => ApplicationLogin.StartNodeAsync(Cluster);

        public override async Task InitializeAsync()
        {
            await base.InitializeAsync();
            await ApplicationLogin.LogInAsync(Cluster);
        }
    }

    public sealed class WithoutData(Fixture nodes) : HarmonyLeaseTests(nodes), IClassFixture<Fixture>;

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedFixture nodes) : HarmonyLeaseTests(nodes), IClassFixture<ConnectedFixture>;
}
