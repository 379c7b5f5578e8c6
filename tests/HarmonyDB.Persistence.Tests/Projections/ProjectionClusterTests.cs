using System.Collections.Concurrent;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Persistence.Tests.ProjectionCalls;
using AuthAction = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
public sealed class ProjectionClusterTests
{
    private const string Name = "chain";

    [Fact]
    public async Task HashChain_UnderCrashesPartitionsAndStopsOfOwnersAndLeaders_IsRightAtEveryRevision()
    {
        await using TestCluster cluster = await StartAsync(node => Of(node).Start(new Chain(Name)));
        TestNode client = cluster.Nodes.Except(cluster.Members).Single();
        using var stop = new CancellationTokenSource();
        Task<int> writing = WriteAsync(client, stop.Token);

        foreach (string fault in (string[])["crash", "isolate", "stop", "crash the leader"])
        {
            TestNode owner = await MemberOwnerAsync(cluster, client);
            TestNode victim = fault == "crash the leader" ? await cluster.LeaderAsync() : owner;
            if (fault == "isolate")
            {
                cluster.Isolate(victim.Name);
            }
            else
            {
                await (fault == "stop" ? cluster.StopAsync(victim.Name) : cluster.CrashAsync(victim.Name));
            }

            ProjectionStatus taken = await Of(client).UntilAsync(Name, s => s.Owner is { } o && o != AddressOf(victim));
            await Of(client).UntilAsync(Name, status => status.Position > taken.Position);
            cluster.Heal();
            await (fault == "isolate" ? Task.CompletedTask : cluster.StartNodeAsync(victim.Name));
        }

        await stop.CancelAsync();
        Assert.Equal(await writing, await new Chain(Name).CheckEveryRevisionAsync(new Plugins(client.System)));
    }

    [Fact]
    public async Task Owner_WhoseHandlerIgnoresItsToken_IsReplaced_AndItsLateWritesAreLost()
    {
        var gate = new Gate();
        ConcurrentQueue<(TestNode Node, object Event)> handlers = [];
        await using TestCluster cluster = await StartAsync(node => Of(node).Start(new Chain(Name)
        {
            HandlerTimeout = TimeSpan.FromSeconds(4),
            Then = (e, _, _) =>
            {
                handlers.Enqueue((node, e));
                return e is "e2" ? gate.PassAsync() : Task.CompletedTask;
            },
        }));
        var plugins = new Plugins(cluster.Members[0].System);
        await plugins.WriteAsync("a", 1, Texts(1, 3));
        await gate.Reached;
        TestNode stalled = handlers.First(call => call.Event is "e2").Node;

        Assert.Equal(Link.Of(Texts(1, 3)), await Of(stalled).LinkAsync(Name));
        Assert.NotSame(stalled, handlers.Last().Node);

        gate.Open();
        await plugins.WriteAsync("a", 4, "e4");
        Assert.Equal(4, await new Chain(Name).CheckEveryRevisionAsync(plugins));
    }

    [Fact]
    public async Task Owners_ThatApplyLateOrHoldNoData_LoseNoUpdateWithoutTheCache()
    {
        await using TestCluster cluster = await StartAsync(_ => { });
        TestNode leader = await cluster.LeaderAsync();
        TestNode follower = cluster.Members.First(member => member != leader);
        TestNode client = cluster.Nodes.Except(cluster.Members).Single();
        var late = new Chain("late") { MaxCacheBytes = 0 };
        var remote = new Chain("remote") { MaxCacheBytes = 0 };
        ProjectionNode.Of(follower.System).Start(new(late), null, LocalReads.Replace(follower.Database, ReadLateAsync));
        Of(client).Start(remote);

        for (int i = 1; i <= 25; i++)
        {
            await new Plugins(leader.System).WriteAsync("a", i, $"e{i}");
            await Task.WhenAll(Of(follower).WaitForAsync(late.Name), Of(client).WaitForAsync(remote.Name));
        }

        Assert.Equal(25, await late.CheckEveryRevisionAsync(new Plugins(follower.System)));
        Assert.Equal(25, await remote.CheckEveryRevisionAsync(new Plugins(client.System)));

        // The follower's own store is always at the first revision.
        async Task<RangeResult> ReadLateAsync(RangeRequest request)
        {
            RangeResult result = await follower.Database.RangeAsync(request with { Revision = 1 });
            return result with { Header = result.Header with { Revision = 1 } };
        }
    }

    [Fact]
    public async Task RollingChangeOfVersion_UnderLoadAndBack_KeepsEveryNodeCurrent()
    {
        int version = 1;
        await using TestCluster cluster = await StartAsync(node => Of(node).Start(new Chain(Name, version), "worker"));
        TestNode client = cluster.Nodes.Except(cluster.Members).Single();
        using var stop = new CancellationTokenSource();
        Task<int> writing = WriteAsync(client, stop.Token);

        // No node has the role at first. Two get it with version 1, then one changes to version 2 and back.
        Assert.Equal(ProjectionState.Stopped, (await Of(client).StatusAsync(Name)).State);
        foreach ((string name, int next) in new[] { ("n1", 1), ("n2", 1), ("n1", 2), ("n1", 1), ("n2", 2) })
        {
            version = next;
            await cluster.StopAsync(name);
            await cluster.StartNodeAsync(name, "akka.cluster.roles = [worker]");
            long written = (await new Plugins(client.System).Streams.StatisticsAsync()).Events;
            foreach (TestNode node in cluster.Nodes)
            {
                Assert.InRange((await Of(node).LinkAsync(Name)).Count, written, long.MaxValue);
            }
        }

        await stop.CancelAsync();
        Assert.Equal(await writing, await new Chain(Name, 1).CheckEveryRevisionAsync(new(cluster["n1"].System)));
        Assert.Equal(await writing, await new Chain(Name, 2).CheckEveryRevisionAsync(new(cluster["n2"].System)));
    }

    [Fact]
    public async Task Authentication_TurnedOnUnderLoad_StopsNoOwnerWithOrWithoutData()
    {
        await using TestCluster cluster = await StartAsync(_ => { });
        TestNode member = cluster.Members[0];
        TestNode client = cluster.Nodes.Except(cluster.Members).Single();
        (TestNode Node, Chain Chain)[] owners = [(member, new Chain("member")), (client, new Chain("client"))];
        Array.ForEach(owners, owner => Of(owner.Node).Start(owner.Chain));
        await Task.WhenAll(owners.Select(owner => Of(owner.Node).WaitForAsync(owner.Chain.Name)));
        using var stop = new CancellationTokenSource();
        Task<int> writing = WriteAsync(client, stop.Token);

        foreach (AuthAction action in (AuthAction[])[AuthAction.UserAdd, AuthAction.UserGrantRole, AuthAction.Enable])
        {
            var command = new AuthCommand { Action = action, User = "root", Role = "root" };
            await ((HarmonyDb)member.Database).Auth.WriteAsync(command, null, default);
        }

        Assert.True((await ((HarmonyDb)member.Database).Auth.ReadAsync(default)).IsEnabled);
        foreach ((TestNode node, Chain chain) in owners)
        {
            Assert.True(await Of(node).SetPausedAsync(chain.Name, true));
            Assert.True(await Of(node).DropAsync(chain.Name, 1));
            await Of(node).UntilAsync(chain.Name, s => s is { State: ProjectionState.Running, Position: > 0 });
        }

        await stop.CancelAsync();
        foreach ((TestNode node, Chain chain) in owners)
        {
            Assert.Equal(await writing, await chain.CheckEveryRevisionAsync(new Plugins(node.System)));
        }
    }

    [Fact]
    public async Task Member_ThatStartsLater_TakesAllThatItCanRunFromANodeWithoutData()
    {
        await using TestCluster cluster = await StartAsync(_ => { });
        TestNode member = cluster.Members[0];
        TestNode client = cluster["c1"];
        var plugins = new Plugins(client.System);
        string[] shared = ["a", "b", "c", "d"];
        string[] kept = ["alone", "broken"];
        Of(member).Start(new Chain("broken") { Then = (_, _, _) => throw new IOException("Not on this node.") });
        await plugins.WriteAsync("a", 1, "e1");
        await Of(member).UntilAsync("broken", status => status.Failure is not null);
        Array.ForEach([.. shared, .. kept], name => Of(client).Start(new Chain(name)));
        await Task.WhenAll(shared.Concat(kept).Select(Of(client).WaitForAsync));

        Array.ForEach(shared, name => Of(member).Start(new Chain(name)));

        await Task.WhenAll(shared.Select(name => Of(client).UntilAsync(name, s => s.Owner == AddressOf(member))));
        await plugins.WriteAsync("a", 2, "e2");
        foreach (string name in shared.Concat(kept))
        {
            Assert.Equal(2, await new Chain(name).CheckEveryRevisionAsync(plugins));
            Assert.Equal(AddressOf(kept.Contains(name) ? client : member), (await Of(client).StatusAsync(name)).Owner);
        }
    }

    private static HarmonyProjections Of(TestNode node) => new(node.System);

    private static string AddressOf(TestNode node) => $"{node.Address.Host}:{node.Address.Port}";

    private static Task<TestCluster> StartAsync(Action<TestNode> started) => TestCluster.StartAsync(new()
    {
        StableLeader = true,
        NodesWithoutData = 1,
        Hocon = $"""
            akka.loglevel = OFF
            akka.persistence.journal.plugin = "{HarmonyPersistence.JournalId}"
            """,
        NodeStarted = node =>
        {
            HarmonyPersistence.Get(node.System);
            started(node);
        },
    });

    // The node without data writes, so it must not be the victim.
    private static async Task<TestNode> MemberOwnerAsync(TestCluster cluster, TestNode client)
    {
        TestNode? owner = null;
        await Poll.UntilAsync("a member is the owner", async () =>
        {
            string? address = (await Of(client).UntilAsync(Name, s => s.Owner is not null && s.Position > 0)).Owner;
            owner = cluster.Members.SingleOrDefault(member => AddressOf(member) == address);
            return owner is not null || !await Of(client).SetPausedAsync(Name, false);
        });
        return owner!;
    }

    private static async Task<int> WriteAsync(TestNode node, CancellationToken stop)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        int count = 0;
        for (; !stop.IsCancellationRequested && await pace.WaitForNextTickAsync(CancellationToken.None); count += 3)
        {
            await new Plugins(node.System).WriteAsync("a", count + 1, Texts(count, 3));
        }

        return count;
    }
}
