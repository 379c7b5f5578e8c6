using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Testing;
using HarmonyDB.Tests.Keyspace;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node of three whose store says something else than the others'.</summary>
[Trait("Speed", "Slow")]
public sealed class StateHashEndToEndTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 90_000;

    private readonly EmbeddedCluster _cluster = new("""
        harmony {
          hash-check { interval = 1s, scan-interval = 1h }
          log { retain-bytes = 1MiB, retain-for-followers-bytes = 1MiB }
          store.checkpoint-interval = 1s
        }
        """);

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R52_OneMembersStoreIsAltered_ItComesBackByItselfWithWhatTheOthersHaveAndOnlyOnce()
    {
        await _cluster["n1"].PutAsync("a", "right");
        await _cluster.EqualContentAsync();
        await _cluster.StopAsync("n3");
        SealedDamage.Add(Path.Combine(_cluster.DataFolder("n3"), "store.hdb"));

        EmbeddedNode altered = await _cluster.StartAsync("n3");
        string quarantine = Path.Combine(_cluster.DataFolder("n3"), "quarantine");
        int written = 0;
        await Poll.UntilAsync("n3 has set its store aside", async () =>
        {
            // The altered record goes, and with it the hash of what was never there.
            await _cluster["n1"].PutAsync("a", $"{++written}");
            return Directory.Exists(quarantine) && Directory.GetFiles(quarantine, "*-store.hdb").Length > 0;
        });

        // Its callers notice nothing but that it takes a while.
        await altered.PutAsync("b", "after");
        Assert.Equal($"{written}", await altered.GetAsync("a"));
        await _cluster.LeaderAsync();
        await _cluster.EqualContentAsync();
        Assert.False(altered.Database.Completion.IsCompleted);

        // Once it serves again it clears its own alarm.
        HarmonyDb other = _cluster["n1"].Database;
        await Poll.UntilAsync("n3 is well again", async () => (await other.AlarmsAsync()).Alarms.Count == 0);

        NodeStatus status = await ReportAsDivergedAsync(altered);
        NodeStopReason reason = await altered.Database.Completion;
        Assert.True(reason.Failed);
        Assert.IsType<StateDivergedException>(reason.Failure);
        Assert.Contains("harmony.recovery.refetch-interval", reason.Reason, StringComparison.Ordinal);
        await Assert.ThrowsAsync<NodeStoppedException>(() => altered.GetAsync("a"));

        // It does not wait for long until the others have it.
        await Poll.UntilAsync("the others know", async () => (await other.AlarmsAsync()).Alarms.Count > 0);
        Assert.Equal(
            new Alarm(status.Header.MemberId, AlarmKind.Corrupt), Assert.Single((await other.AlarmsAsync()).Alarms));

        // That is no reason for the others to stop.
        await _cluster["n1"].PutAsync("c", "still");
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R52_LogDoesNotReachBack_ItComesBackByItselfAsTheSameMember()
    {
        EmbeddedNode diverged = _cluster["n3"];
        string first = LogFiles()[0];
        byte[] value = new byte[500_000];
        int written = 0;
        await Poll.UntilAsync("n3 has shortened its log", async () =>
        {
            await _cluster["n1"].Database.PutAsync(Bytes($"k{++written}"), value);
            return LogFiles()[0] != first;
        });

        // A member that is behind would have another serve the backup and the watch.
        await _cluster.EqualContentAsync();
        await using IAsyncEnumerator<SnapshotPart> backup = diverged.Database.SnapshotAsync().GetAsyncEnumerator();
        Assert.True(await backup.MoveNextAsync());
        await using IAsyncEnumerator<WatchResponse> watch = diverged.Database.WatchAsync(new WatchRequest(Bytes("a")))
            .GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        long revision = watch.Current.Header.Revision;

        Assert.NotNull(await diverged.Database.GetAsync(Bytes($"k{written}"), ReadConsistency.Local));
        NodeStatus before = await ReportAsDivergedAsync(diverged);
        await Assert.ThrowsAsync<RequestTimeoutException>(async () => await watch.MoveNextAsync());
        await Assert.ThrowsAsync<RequestTimeoutException>(async () =>
        {
            while (await backup.MoveNextAsync())
            {
            }
        });

        // A local read waits for the snapshot.
        Task<KeyValue?> local = diverged.Database.WithTimeout(TimeSpan.FromMinutes(1))
            .GetAsync(Bytes($"k{written}"), ReadConsistency.Local);

        // From now on means after all that could be seen before, not from where the new store begins.
        await Poll.UntilAsync("n3 takes watches again", async () =>
        {
            try
            {
                await using IAsyncEnumerator<WatchResponse> next =
                    diverged.Database.WatchAsync(new WatchRequest(Bytes("a"))).GetAsyncEnumerator();
                Assert.True(await next.MoveNextAsync());
                Assert.InRange(next.Current.Header.Revision, revision, long.MaxValue);
                return true;
            }
            catch (RequestTimeoutException)
            {
                return false;
            }
        });

        HarmonyDb other = _cluster["n1"].Database;
        Assert.NotNull(await local);
        await diverged.PutAsync("b", "after");
        Assert.NotNull(await diverged.Database.GetAsync(Bytes("b"), ReadConsistency.Local));
        Assert.Equal(value.Length, (await diverged.Database.GetAsync(Bytes($"k{written}")))!.Value.Length);
        await _cluster.LeaderAsync();
        await _cluster.EqualContentAsync();

        Assert.Equal(before.Header.MemberId, (await diverged.Database.StatusAsync()).Header.MemberId);
        await Poll.UntilAsync("there is no alarm", async () => (await other.AlarmsAsync()).Alarms.Count == 0);

        string[] LogFiles() =>
        [
            .. Directory.GetFiles(Path.Combine(_cluster.DataFolder("n3"), "log"), "*.log")
                .Order(StringComparer.Ordinal),
        ];
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task R52_NoMajorityAgrees_MembersServeAgainWithoutTheCheckAndAreMadeAnewFromTheOneThatIsRight()
    {
        string[] wrong = ["n2", "n3"];
        await _cluster["n1"].PutAsync("a", "right");
        await _cluster.EqualContentAsync();
        await Task.WhenAll(wrong.Select(_cluster.StopAsync));
        SealedDamage.Add(Path.Combine(_cluster.DataFolder("n2"), "store.hdb"), 1);
        SealedDamage.Add(Path.Combine(_cluster.DataFolder("n3"), "store.hdb"), 2);
        foreach (string name in wrong)
        {
            await _cluster.StartAsync(name);
        }

        IReadOnlyList<EmbeddedNode> all = _cluster.Nodes;
        int written = 0;
        await Poll.UntilAsync("there is no quorum of them any more", async () =>
        {
            try
            {
                await all[0].Database.WithTimeout(TimeSpan.FromSeconds(1)).PutAsync(Bytes("a"), Bytes($"{++written}"));
            }
            catch (HarmonyException)
            {
                // They stop.
            }

            return all.Count(n => n.Database.Completion.IsCompleted) >= 2;
        });

        const string Unchecked = "harmony.hash-check.enabled = off\n";
        await Task.WhenAll(all.Select(n => _cluster.StopAsync(n.Name)));
        foreach (EmbeddedNode node in all)
        {
            await _cluster.StartAsync(node.Name, settings: Unchecked);
        }

        await _cluster.LeaderAsync();
        HarmonyDb right = _cluster["n1"].Database;
        await _cluster.MoveLeaderAsync((await right.StatusAsync()).Header.MemberId);
        foreach (string name in wrong)
        {
            HarmonyDb member = _cluster[name].Database;
            ulong memberId = (await member.StatusAsync()).Header.MemberId;
            await Poll.UntilAsync($"{name} is no member", async () =>
            {
                try
                {
                    await right.RemoveMemberAsync(memberId);
                    return true;
                }
                catch (HarmonyException e) when (e is OutcomeUnknownException or RequestTimeoutException
                    or MembershipException
                {
                    Reason: MembershipRefusal.NotFound or MembershipRefusal.TooFewVoters or MembershipRefusal.Busy
                })
                {
                    // On a busy machine the third one may not have been heard for a moment.
                    return e is MembershipException { Reason: MembershipRefusal.NotFound };
                }
            });
            await _cluster.StopAsync(name);
            Directory.Delete(_cluster.DataFolder(name), recursive: true);
            await right.AddMemberAsync(new AddMemberRequest(member.Settings.All.Self.RaftAddress));
            await _cluster.StartAsync(name, settings: Unchecked + "harmony.cluster.join = on");
            await Poll.UntilAsync(
                $"{name} votes", async () => (await right.StatusAsync()).Members.Count(m => !m.IsLearner) == 3);
        }

        await _cluster.EqualContentAsync();
        StateHashResult[] hashes = await Task.WhenAll(_cluster.Nodes.Select(n => n.Database.HashAsync()));
        Assert.Single(hashes.Select(h => h.Hash).Distinct());
    }

    // Its reports, as if the others had another state.
    private static async Task<NodeStatus> ReportAsDivergedAsync(EmbeddedNode node)
    {
        NodeStatus status = await node.Database.StatusAsync();
        var (own, others) = (new StateSummary(1, 1, 0), new StateSummary(2, 1, 0));
        node.System.ActorSelection("/user/harmony/housekeeping").Tell(new HashesReported([
            new StateHashReport(0, 1, own), .. status.Members.Select(
                m => new StateHashReport(m.Id, 1, m.Id == status.Header.MemberId ? own : others))]));
        return status;
    }
}
