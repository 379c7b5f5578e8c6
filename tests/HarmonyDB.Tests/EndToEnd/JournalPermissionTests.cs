using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Testing;
using Xunit;
using AuthAction = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A member serves a user that may read the journal "own", and no other.</summary>
[Trait("Speed", "Slow")]
public sealed class JournalPermissionTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(30);

    private TestCluster _cluster = null!;

    private HarmonyDb Member => (HarmonyDb)_cluster.Members[0].Database;

    public async Task InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(new TestClusterOptions { Members = 1 });
        foreach (string name in (string[])["root", "app"])
        {
            await ManageAsync(AuthAction.UserAdd, name);
            await ManageAsync(AuthAction.RoleAdd, name);
            await ManageAsync(AuthAction.UserGrantRole, name);
        }

        await ManageAsync(AuthAction.RoleGrantJournal, "app", "own");
        await ManageAsync(AuthAction.Enable, "root");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task IdleLiveQuery_EndsWithItsPermission_AndSaysWhatToDo()
    {
        using var deadline = new CancellationTokenSource(WaitLimit);
        IEventStreams journal = Member.OnBehalfOf(User).Streams("own");
        await using var pages = journal.ListPagesAsync(new() { Follow = true }).GetAsyncEnumerator(deadline.Token);
        Assert.True(await pages.MoveNextAsync());
        Task<bool> idle = pages.MoveNextAsync().AsTask();
        var write = await Assert.ThrowsAsync<AuthException>(() => journal.PurgeAsync("s"));
        Assert.False(idle.IsCompleted);

        await ManageAsync(AuthAction.RoleRevokeJournal, "app", "own");

        var read = await Assert.ThrowsAsync<AuthException>(() => idle);
        Assert.Contains("harmony role grant-journal ROLE read own", read.Message, StringComparison.Ordinal);
        Assert.Contains("harmony role grant-journal ROLE readwrite own", write.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WaitForAProjection_NeedsOnlyItsJournal()
    {
        await ManageAsync(AuthAction.RoleGrantPermission, "app", "/harmony/projections/", "/harmony/projections0");
        var checkpoint = new PutRequest(
            new ProjectionKeys("p", 1).Checkpoint,
            ProjectionJson.Encode(new ProjectionCheckpoint(new("external", "own"), 1)));

        // Its first owner writes it a second time.
        await Member.PutAsync(checkpoint);
        await Member.PutAsync(checkpoint);
        var catalog = new ProjectionCatalog(Member.OnBehalfOf(User));

        Assert.Null(await Record.ExceptionAsync(() => catalog.WaitAsync("p", 1).WaitAsync(WaitLimit)));
    }

    [Fact]
    public async Task Repair_NeedsItsRoleAndTheJournal_AndRecordsTheUser()
    {
        await Member.Streams("own").AppendAsync(new("s", [new(1, default)]));
        var repairs = new JournalRepairs(Member.OnBehalfOf(User), "own");
        StoredEvent seen = (await repairs.ReadAsync("s", 1))!;
        var role = new AuthCommand { Action = AuthAction.UserGrantRole, User = "app", Role = "journal-repair" };
        var journal = new AuthCommand { Action = AuthAction.RoleGrantJournal, Role = "app" };
        journal.Permission = new() { Key = ByteString.CopyFromUtf8("own"), Kind = KeyPermission.Types.Kind.ReadWrite };
        await ManageAsync(AuthAction.RoleAdd, role.Role);

        await Member.Auth.WriteAsync(role, null, default);
        await Assert.ThrowsAsync<AuthException>(() => repairs.SkipAsync(seen, new("no journal")));
        await Member.Auth.WriteAsync(new(role) { Action = AuthAction.UserRevokeRole }, null, default);
        await Member.Auth.WriteAsync(journal, null, default);
        var denial = await Assert.ThrowsAsync<AuthException>(() => repairs.SkipAsync(seen, new("no role")));
        await Member.Auth.WriteAsync(role, null, default);
        RepairResult result = await repairs.SkipAsync(seen, new("both"));

        Assert.Contains("harmony user grant-role USER journal-repair", denial.Message, StringComparison.Ordinal);
        Assert.Equal(RepairOutcome.Done, result.Outcome);
        Assert.Null(result.PassedProjections);
        Assert.EndsWith("ROLE read /harmony/projections/ --prefix", result.ProjectionsError, StringComparison.Ordinal);
        Assert.Equal([("app", "both")], await repairs.ListAsync().Select(r => (r.User, r.Reason)).ToListAsync());
    }

    [Fact]
    public async Task Writer_AdoptsARule_ButOnlyAnOperatorDropsOrWeakensIt()
    {
        var journal = new AuthCommand { Action = AuthAction.RoleGrantJournal, Role = "app" };
        journal.Permission = new() { Key = ByteString.CopyFromUtf8("own"), Kind = KeyPermission.Types.Kind.ReadWrite };
        await Member.Auth.WriteAsync(journal, null, default);
        IOwnStreams streams = Member.OnBehalfOf(User).Streams("own").Own();
        var adopting = new JournalRuleStatus("r", "a-", 2, JournalRuleState.Adopting, 0);
        JournalRuleStatus finishing = adopting with { State = JournalRuleState.Finishing };
        JournalRuleStatus active = adopting with { State = JournalRuleState.Active };
        JournalRuleStatus?[] steps = [null, adopting, finishing, adopting, active, active with { MinVersion = 3 }];
        foreach ((JournalRuleStatus? before, JournalRuleStatus? next) in steps.Zip(steps[1..]))
        {
            Assert.True(await streams.TryUpdateAsync(new(before, next), default));
        }

        JournalRuleStatus last = steps[^1]!;
        JournalRuleStatus?[] weaker =
        [
            null, active, last with { StreamPrefix = "b-" }, last with { State = JournalRuleState.Dropped },
            last with { State = JournalRuleState.Adopting }, last with { State = JournalRuleState.Finishing },
        ];
        foreach (JournalRuleStatus? next in weaker)
        {
            var denial =
                await Assert.ThrowsAsync<AuthException>(() => streams.TryUpdateAsync(new(last, next), default));
            Assert.Contains("drop a rule, which needs the role", denial.Message, StringComparison.Ordinal);
        }

        await ManageAsync(AuthAction.RoleAdd, "journal-repair");
        await Member.Auth.WriteAsync(
            new() { Action = AuthAction.UserGrantRole, User = "app", Role = "journal-repair" }, null, default);
        Assert.True(await streams.DropRuleAsync("r", forgets: true, default));
    }

    private static Caller User() => new() { User = "app" };

    private async Task ManageAsync(AuthAction action, string name, string key = "", string end = "")
    {
        var read = new KeyPermission { Key = ByteString.CopyFromUtf8(key), RangeEnd = ByteString.CopyFromUtf8(end) };
        var command = new AuthCommand { Action = action, User = name, Role = name, Permission = read };
        await Member.Auth.WriteAsync(command, null, default);
    }
}
