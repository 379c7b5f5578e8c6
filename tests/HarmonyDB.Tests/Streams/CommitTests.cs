using System.Text;
using Google.Protobuf;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;
using Xunit;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Tests.Streams;

/// <summary>
/// The command that commits keys and events together, and the rules of a journal, on one state machine.
/// </summary>
public sealed class CommitTests : IDisposable
{
    private static readonly JournalRuleStatus Unique = new("unique", "user-", 2, JournalRuleState.Active, 0);

    private readonly StreamFixture _fixture = new(ClusterVersion.V9);

    private IEventStreams Journal => _fixture.Journal();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task Commit_WritesOneRevision_AndConsecutivePositionsInOrder()
    {
        await AppendAsync("a", 7);

        CommandResult result = Apply(Commit([Put("k"), Put("l")], Relative("a", 2), Relative("b"), Relative("a")));

        Assert.Equal((Outcome.Done, 2, 5), (result.Commit.Outcome, result.Revision, result.Commit.Position));
        Assert.Equal([2, 2], _fixture.Keyspace.Everything().KeyValues.Select(key => key.ModRevision));
        Assert.Equal(
            [("a", 7, 1), ("a", 8, 2), ("a", 9, 3), ("b", 1, 4), ("a", 10, 5)],
            await Journal.ReadAsync(new()).SelectMany(page => page)
                .Select(e => (e.Stream, e.SequenceNumber, e.Position)).ToListAsync());
        Assert.Equal(10, (await Journal.GetAsync("a")).HighestSequenceNumber);
        _fixture.AssertHashIsOfContent();
    }

    [Theory]
    [InlineData("last guard")]
    [InlineData("nested comparison")]
    [InlineData("second append")]
    [InlineData("repeated number")]
    [InlineData("overflow")]
    [InlineData("lease")]
    public void Commit_ThatFailsLate_WritesNothing_AndCreatesNoJournal(string fault)
    {
        CommitCommand commit = Commit([Put("k")], Relative("a"), Relative("b"));
        commit.Guards.AddRange(Enumerable.Range(0, 200).Select(i => new EventGuard { Name = Text($"s{i}") }));
        switch (fault)
        {
            case "last guard":
                commit.Guards[^1].Highest = 1;
                break;
            case "nested comparison":
                var compare = new CompareCommand { Key = Text("k"), Number = 1 };
                commit.Txn.Success.Add(new OperationCommand { Txn = new() { Compares = { compare } } });
                break;
            case "second append":
                commit.Appends[1].Data = Text("\u0001");
                break;
            case "repeated number":
                commit.Appends.Add(new StreamCommand(commit.Appends[0]) { IsRelative = false });
                break;
            case "overflow":
                commit.Appends.Insert(
                    0, new() { Stream = Text("b"), Append = new() { First = 1, Last = long.MaxValue } });
                break;
            default:
                commit.Txn.Success.Add(new OperationCommand { Put = new() { Key = Text("l"), Lease = 9 } });
                break;
        }

        CommandResult result = Apply(commit);

        Assert.True(result.Refusal == CommandRefusal.LeaseNotFound || result.Commit.Outcome != Outcome.Done);
        Assert.Empty(_fixture.Keyspace.Everything().KeyValues);
        Assert.Empty(_fixture.UsedTrees());
    }

    [Theory]
    [InlineData("nothing", true, true)]
    [InlineData("append elsewhere", true, true)]
    [InlineData("append without the tag", false, true)]
    [InlineData("append elsewhere with the tag", true, false)]
    [InlineData("delete", false, true)]
    [InlineData("purge and the same append", false, false)]
    [InlineData("skip", false, false)]
    [InlineData("new tag on an old event", true, false)]
    public async Task Guards_FailAfterAChangeOfWhatWasRead(string change, bool streamHolds, bool tagHolds)
    {
        await AppendAsync("a", 1, "t");
        await AppendAsync("b", 1);
        EventGuard stream = GuardOf(StreamQuery.Types.Kind.EventsOfStream, "a");
        EventGuard tag = GuardOf(StreamQuery.Types.Kind.EventsWithTag, "t");

        await (change switch
        {
            "append elsewhere" => AppendAsync("b", 2),
            "append without the tag" => AppendAsync("a", 2),
            "append elsewhere with the tag" => AppendAsync("b", 2, "t"),
            "delete" => Journal.DeleteAsync("a", 1),
            "purge and the same append" => PurgeAndAppendAsync(),
            "skip" => RepairAsync("a", RepairKind.Skip, new("r")),
            "new tag on an old event" => RepairAsync("b", RepairKind.Replace, new("r") { KeepsMeaning = true }),
            _ => Task.CompletedTask,
        });

        Assert.Equal((streamHolds, tagHolds), (Holds(stream), Holds(tag)));

        async Task PurgeAndAppendAsync()
        {
            await Journal.PurgeAsync("a");
            await AppendAsync("a", 1, "t");
        }
    }

    [Fact]
    public async Task Guard_OfAPositionThatARestoreHasLost_Fails()
    {
        await AppendAsync("a", 1, "t");
        EventGuard kept = GuardOf(StreamQuery.Types.Kind.EventsWithTag, "t");
        using (ApplyBatch batch = _fixture.Keyspace.StateMachine.BeginApply())
        {
            batch.BeginCluster(8);
            batch.Commit();
        }

        Assert.True(Holds(kept));
        Assert.False(Holds(new EventGuard(kept) { Position = 2 }));
        Assert.True(Holds(GuardOf(StreamQuery.Types.Kind.EventsWithTag, "t")));
    }

    [Fact]
    public void Commit_OfASession_IsAppliedOnce_AndKeepsItsResultWithManyKeys()
    {
        ulong session = _fixture.Keyspace.Apply(new Command { SessionRegister = new() }).SessionId;
        var command = new Command
        {
            Commit = Commit([.. Enumerable.Range(0, 6144).Select(i => Put($"k{i}"))], Relative("a")),
            Session = new() { Id = session, Sequence = 1 },
        };

        CommandResult first = _fixture.Keyspace.Apply(command);

        Assert.Equal(1, first.Commit.Position);
        Assert.Equal(first, _fixture.Keyspace.Apply(command));
        Assert.True(OperationTable.Fits(command, first));
        Assert.False(OperationTable.Fits(new Command { Put = new() }, first));
    }

    [Theory]
    [InlineData("range")]
    [InlineData("failure branch")]
    [InlineData("another journal")]
    [InlineData("purge")]
    [InlineData("key twice")]
    [InlineData("position")]
    [InlineData("rule")]
    public void Commit_ThatNoNodeWouldPropose_EntersNoLog(string fault)
    {
        CommitCommand commit = Commit([Put("k")], Relative("a"));
        Action change = fault switch
        {
            "range" => () => commit.Txn.Success.Add(new OperationCommand { Range = new() { Key = Text("k") } }),
            "failure branch" => () => commit.Txn.Failure.Add(Put("l")),
            "another journal" => () => commit.Appends[0].Journal = Text("j"),
            "purge" => () => commit.Appends[0].Purge = true,
            "key twice" => () => commit.Txn.Success.Add(Put("k")),
            "position" => () => commit.Guards.Add(new EventGuard { IsTag = true, Position = long.MaxValue }),
            _ => () => commit.RuleChange = new() { Next = new() { Name = "a b", Version = 1 } },
        };
        LimitSettings limits = TestSettings.Read().Limits;
        Assert.Null(CommandLimits.Problem(new Command { Commit = commit }, limits));

        change();

        Assert.NotNull(CommandLimits.Problem(new Command { Commit = commit }, limits));
        Assert.Throws<KeyspaceCorruptException>(() => Apply(commit));
    }

    [Fact]
    public void Commit_IsListedWithBothHalves_AndPassesAFullDiskOnlyWithAnAcknowledgement()
    {
        var command = new Command { Commit = Commit([Put("/harmony/collections/harmony.jobs/e/1")], Relative("a", 2)) };
        Assert.Equal([("txn", ""), ("append", "+2")], LoggedWrite.Of(command).Select(w => (w.Kind, w.Detail)));
        Assert.False(CommandSpace.FitsOnFullDisk(command));

        command.Commit.Txn.Success[0] = new() { DeleteRange = new() { Key = Text("/harmony/collections/mail/q/1") } };

        Assert.True(CommandSpace.FitsOnFullDisk(command));
        Assert.Single(CommandSpace.Deletes(command));
    }

    [Fact]
    public async Task Rule_RejectsEveryWriteThatHasNotRunIt()
    {
        await AppendAsync("user-1", 1);
        Assert.Equal(RuleProblem.HasStreams, ProblemOf(new() { RuleUpdate = new(null, Unique, NeedsNoStreams: true) }));
        Assert.Null(ProblemOf(new() { RuleUpdate = new(null, Unique) }));

        await Assert.ThrowsAsync<JournalRuleException>(() => AppendAsync("user-2", 1));
        await Assert.ThrowsAsync<JournalRuleException>(
            () => Journal.AppendAsync(new("user-2", [new(1, new byte[3 * StreamFixture.MaxRequestBytes])])));
        await Assert.ThrowsAsync<JournalRuleException>(
            () =>
                Journal.ImportAsync(new(1, [new("other", 2, 1, 0, [], default), new("user-2", 3, 1, 0, [], default)])));
        Assert.Equal(RuleProblem.NotRun, AppendWith());
        Assert.Equal(RuleProblem.TooOld, AppendWith(Unique with { MinVersion = 1 }));
        Assert.Equal(RuleProblem.OtherPrefix, AppendWith(Unique with { StreamPrefix = "user" }));
        Assert.Equal(RuleProblem.NotActive, AppendWith(Unique, Unique with { Name = "other" }));
        Assert.Equal(1, (await Journal.StatisticsAsync()).Events);

        Assert.Null(AppendWith(Unique with { MinVersion = 3 }));
        await AppendAsync("user", 1);
        await _fixture.Journal("other").AppendAsync(new("user-1", [new(1, default)]));
        await Journal.PurgeAsync("user-1");
        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    public void Rule_RejectsAppendsOnTheFastPath_AlsoInItsOwnBatch()
    {
        ulong session = _fixture.Keyspace.Apply(new Command { SessionRegister = new() }).SessionId;
        Command Append(string stream, ulong sequence) => new()
        {
            Stream = new(Relative(stream)) { IsRelative = false },
            Session = new() { Id = session, Sequence = sequence },
        };
        var rule =
            new Command { Commit = CommitEncoding.ToCommand(new(new()) { RuleUpdate = new(null, Unique) }, Text("")) };
        var after = new CommandBatch { Commands = { Append("user-2", 2), Append("other", 3) } };
        Assert.Equal(2, AppendFastPath.Count(after.ToByteArray()));

        List<CommandResult> results = _fixture.Keyspace.Apply(
            [new() { Commands = { Append("user-1", 1) } }, new() { Commands = { rule } }, after]);

        Assert.Equal(
            [(Outcome.Done, ""), (Outcome.RuleProblem, "unique"), (Outcome.Done, "")],
            results.Where(result => result.Stream is not null).Select(r => (r.Stream.Outcome, r.Stream.Rule)));
    }

    [Fact]
    public async Task Rule_StopsRepairsOfWhatItHasSeen_UnlessTheyKeepTheMeaningOrIgnoreIt()
    {
        await AppendAsync("user-1", 1);
        await AppendAsync("user-2", 1);
        JournalRuleStatus adopting = Unique with { State = JournalRuleState.Adopting, Position = 1 };
        Assert.Null(ProblemOf(new() { RuleUpdate = new(null, adopting) }));

        await Assert.ThrowsAsync<JournalRuleException>(() => RepairAsync("user-1", RepairKind.Skip, new("r")));
        await RepairAsync("user-2", RepairKind.Replace, new("r") { IgnoresRules = true });
        Assert.Null(ProblemOf(new() { RuleUpdate = new(adopting, Unique) }));
        await Assert.ThrowsAsync<JournalRuleException>(() => RepairAsync("user-2", RepairKind.Skip, new("r")));
        await RepairAsync("user-1", RepairKind.Replace, new("r") { KeepsMeaning = true });
        await RepairAsync("user-1", RepairKind.Skip, new("r") { IgnoresRules = true });

        Assert.Equal(
            [false, false, true],
            await Journal.Own().ListRepairsAsync(0, default).Select(r => r.IgnoredRules).ToListAsync());
    }

    [Fact]
    public async Task RuleChange_NeedsTheExpectedRecord_KeepsThePositionOfADrop_AndIsBounded()
    {
        Assert.Null(ProblemOf(new() { RuleUpdate = new(null, Unique) }));
        Assert.Null(AppendWith(Unique));
        JournalRuleStatus dropped = Unique with { State = JournalRuleState.Dropped };
        Assert.Equal(Outcome.GuardFailed, Apply(new JournalCommit(new()) { RuleUpdate = new(dropped, null) }).Outcome);
        Assert.Null(ProblemOf(new() { RuleUpdate = new(Unique, dropped) }));

        Assert.Equal([dropped with { Position = 1 }], await Journal.Own().ListRulesAsync(default));
        await AppendAsync("user-9", 1);
        Assert.Equal(
            [.. Enumerable.Repeat<RuleProblem?>(null, RuleLayout.MaxRules - 1), RuleProblem.TooManyRules],
            Enumerable.Range(0, RuleLayout.MaxRules)
                .Select(i => ProblemOf(new() { RuleUpdate = new(null, Unique with { Name = $"r{i}" }) })));
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static OperationCommand Put(string key) => new() { Put = new() { Key = Text(key) } };

    private static StreamCommand Relative(string stream, int count = 1)
    {
        var range = new SequenceRange { First = 1, Last = count };
        StreamEvent[] events = [.. Enumerable.Range(1, count).Select(i => new StreamEvent(i, new byte[3]))];
        ByteString data = ByteString.CopyFrom(StreamEncoding.Encode(events, range).Span);
        return new() { Stream = Text(stream), Append = range, IsRelative = true, Data = data };
    }

    private static CommitCommand Commit(OperationCommand[] writes, params StreamCommand[] appends) =>
        new() { Txn = new() { Success = { writes } }, Appends = { appends } };

    private CommandResult Apply(CommitCommand commit) => _fixture.Keyspace.Apply(new Command { Commit = commit });

    private StreamResult Apply(JournalCommit commit) => Apply(CommitEncoding.ToCommand(commit, Text(""))).Commit;

    private RuleProblem? ProblemOf(Changes changes)
    {
        StreamResult result = Apply(
            new JournalCommit(
                new())
            { RuleUpdate = changes.RuleUpdate, Rules = changes.Rules, Appends = changes.Appends });
        Assert.Equal(result.RuleProblem == 0 ? Outcome.Done : Outcome.RuleProblem, result.Outcome);
        return result.RuleProblem == 0 ? null : (RuleProblem)result.RuleProblem;
    }

    private RuleProblem? AppendWith(params JournalRuleStatus[] rules) =>
        ProblemOf(new() { Rules = rules, Appends = [new("user-2", [new(1, default)])] });

    private bool Holds(EventGuard guard) =>
        Apply(new CommitCommand { Guards = { guard } }).Commit.Outcome == Outcome.Done;

    private EventGuard GuardOf(StreamQuery.Types.Kind kind, string name)
    {
        using ReadTransaction read = _fixture.Keyspace.Store.BeginRead();
        return StreamPageReader.Read(read, new() { Of = kind, Name = Text(name), WithGuard = true }).Guard;
    }

    private async Task AppendAsync(string stream, long sequence, params string[] tags) =>
        Assert.True((await Journal.AppendAsync(new(stream, [new(sequence, new byte[1]) { Tags = tags }]))).Succeeded);

    private async Task RepairAsync(string stream, RepairKind kind, RepairOptions options)
    {
        StoredEvent seen = (await Journal.ReadAsync(new() { Stream = stream }).FirstAsync())[0];
        EventReplacement? replacement =
            kind == RepairKind.Replace ? new(Encoding.UTF8.GetBytes("new")) { Tags = ["t"] } : null;
        var step = new RepairStep(kind, [new(seen.Position, EventRepairRules.HashOf(seen), replacement)], options);
        Assert.Equal(RepairOutcome.Done, (await Journal.Own().RepairAsync(step, default)).Outcome);
    }

    private sealed record Changes
    {
        public RuleUpdate? RuleUpdate { get; init; }

        public JournalRuleStatus[] Rules { get; init; } = [];

        public AppendRequest[] Appends { get; init; } = [];
    }
}
