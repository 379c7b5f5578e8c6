using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Leases and compaction, in etcdctl's words.</summary>
public sealed class LeaseCommandTests
{
    [Fact]
    public async Task Lease_FromGrantToRevoke_IsToldAsEtcdctlTellsIt()
    {
        var client = new FakeCluster();
        Assert.Equal(
            "lease 0000000000000077 granted with TTL(60s)\n", await OutputAsync(client, "lease", "grant", "60"));
        Assert.Equal("found 1 leases\n0000000000000077\n", await OutputAsync(client, "lease", "list"));
        Assert.Equal(
            "lease 0000000000000077 keepalived with TTL(60)\n",
            await OutputAsync(client, "lease", "keep-alive", "--once", "77"));
        Assert.Equal(
            "lease 0000000000000077 granted with TTL(60s), remaining(59s)\n",
            await OutputAsync(client, "lease", "timetolive", "77"));
        Assert.Equal(
            "lease 0000000000000077 granted with TTL(60s), remaining(59s), attached keys([a b])\n",
            await OutputAsync(client, "lease", "timetolive", "77", "--keys"));
        Assert.Equal("lease 0000000000000077 revoked\n", await OutputAsync(client, "lease", "revoke", "77"));
        Assert.Equal("found 0 leases\n", await OutputAsync(client, "lease", "list"));
    }

    [Fact]
    public async Task KeepAlive_RenewalsFailForAWhile_GoesOnAndSaysSoOnce()
    {
        // It lives on through two failures; at last it is gone.
        var (run, time) = await KeepAliveAsync(TimeSpan.FromSeconds(30), attempt => attempt switch
        {
            2 or 3 => EtcdErrors.Stopped,
            5 => EtcdErrors.ToStatus(LeaseRefusal.NotFound),
            _ => null,
        });

        Assert.Equal(ExitCode.NotFound, run.ExitCode);
        Assert.Equal(2, run.Output.Count(c => c == '\n'));
        Assert.Equal(
            "not renewed, trying again until the lease expires: 127.0.0.1:2379: etcdserver: server stopped\n"
                + "error: 127.0.0.1:2379: etcdserver: requested lease not found\n",
            run.Error);

        // Two intervals of 10 s, and two pauses of the backoff.
        Assert.InRange(time.Elapsed.TotalMilliseconds, 20_015, 20_030);
    }

    [Fact]
    public async Task KeepAlive_NobodyAnswersForAsLongAsTheLeaseLives_Fails()
    {
        var (run, time) = await KeepAliveAsync(
            TimeSpan.FromSeconds(30), attempt => attempt == 1 ? null : EtcdErrors.Stopped);

        Assert.Equal(ExitCode.Unavailable, run.ExitCode);

        // The last pause of the backoff is at most 0.5 s.
        Assert.InRange(time.Elapsed.TotalMilliseconds, 30_000, 30_500);
    }

    [Fact]
    public async Task KeepAlive_LeaseOfCenturies_IsRenewedEachDay()
    {
        var (run, time) = await KeepAliveAsync(
            TimeSpan.FromSeconds(9_000_000_000),
            attempt => attempt < 3 ? null : EtcdErrors.ToStatus(LeaseRefusal.NotFound));

        Assert.Equal(ExitCode.NotFound, run.ExitCode);
        Assert.Equal(TimeSpan.FromDays(2), time.Elapsed);
    }

    [Theory]
    [InlineData("revoke", "127.0.0.1:2379: etcdserver: requested lease not found")]
    [InlineData("keep-alive", "there is no lease 0000000000000099: it has ended or never existed")]
    [InlineData("timetolive", "there is no lease 0000000000000099: it has ended or never existed")]
    public async Task Lease_ThatIsNotThere_ExitsWith3(string command, string error)
    {
        var run = await CommandRun.OfAsync(new FakeCluster(), "lease", command, "99");
        Assert.Equal(ExitCode.NotFound, run.ExitCode);
        Assert.Equal($"error: {error}\n", run.Error);
    }

    [Fact]
    public async Task Lease_AsJson_HasEtcdsNames()
    {
        var client = new FakeCluster();
        const string Header = """{"cluster_id":"1","member_id":"161","revision":"1","raft_term":"3"}""";
        Assert.Equal(
            $$"""{"header":{{Header}},"ID":"119","TTL":"60"}""" + "\n",
            await OutputAsync(client, "lease", "grant", "60", "-w", "json"));
        Assert.Equal(
            $$"""{"header":{{Header}},"leases":[{"ID":"119"}]}""" + "\n",
            await OutputAsync(client, "lease", "list", "-w", "json"));
        Assert.Equal(
            $$"""{"header":{{Header}},"ID":"119","TTL":"59","grantedTTL":"60","keys":["YQ==","Yg=="]}""" + "\n",
            await OutputAsync(client, "lease", "timetolive", "77", "--keys", "-w", "json"));
        Assert.Equal(
            $$"""{"header":{{Header}}}""" + "\n", await OutputAsync(client, "lease", "revoke", "77", "-w", "json"));
    }

    [Fact]
    public async Task Compact_Revision_IsSentAndSaid()
    {
        var client = new FakeCluster();
        Assert.Equal("compacted revision 7\n", await OutputAsync(client, "compact", "--physical", "7"));
        var sent = Assert.Single(client.CompactRequests);
        Assert.Equal((7L, true), (sent.Revision, sent.Physical));
    }

    private static async Task<(CommandRun Run, HurriedTime Time)> KeepAliveAsync(
        TimeSpan timeToLive, Func<int, GrpcStatus?> failAttempt)
    {
        var client = new FakeCluster { Leases = { [0x77] = timeToLive }, FailAttempt = failAttempt };
        var time = new HurriedTime();
        var run = new CommandRun { ClientFor = _ => client, Time = time };
        await run.RunAsync("lease", "keep-alive", "77");
        return (run, time);
    }

    private static async Task<string> OutputAsync(FakeCluster client, params string[] arguments)
    {
        var run = await CommandRun.OfAsync(client, arguments);
        Assert.True(run.ExitCode == 0, run.Error);
        return run.Output;
    }
}
