using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Streams;
using Xunit;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Tests.Streams;

/// <summary>Commits with steps, and with a first position, on one state machine.</summary>
public sealed class SharedCommitTests : IDisposable
{
    private readonly StreamFixture _fixture = new(ClusterVersion.V10);

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Steps_EachHaveARevision_AndAreComparedWithTheStateBeforeAll()
    {
        CommitCommand commit = Commit([Put("a"), Put("b"), Delete("a"), Put("a"), Put("b")], 2, 0, 1, 2);
        commit.Txn.Compares.Add(new CompareCommand { Key = ByteString.CopyFromUtf8("a") });

        CommandResult result = Apply(commit);

        Assert.Equal((Outcome.Done, 4), (result.Commit.Outcome, result.Revision));
        Assert.Equal(
            [(4, 1), (2, 2)], _fixture.Keyspace.Everything().KeyValues.Select(k => (k.CreateRevision, k.Version)));
        Assert.Empty(_fixture.Keyspace.Range(new("a"u8.ToArray()) { Revision = 3 }).KeyValues);
        Assert.Equal((Outcome.GuardFailed, 4), (Apply(commit).Commit.Outcome, _fixture.Keyspace.StateMachine.Revision));
        Assert.False(ClusterVersion.Allows(ClusterVersion.V9, new() { Commit = commit }));
        _fixture.AssertHashIsOfContent();
    }

    [Fact]
    public void Steps_ThatCouldNotBeApplied_AreMalformed()
    {
        OperationCommand range = Delete("a"), keeping = Put("a");
        range.DeleteRange.RangeEnd = ByteString.CopyFromUtf8("z");
        keeping.Put.IgnoreValue = true;
        CommitCommand[] malformed =
        [
            Commit([Put("a"), Put("a")], 2), Commit([Put("a")], 2), Commit([Put("a"), Put("b")], 1),
            Commit([Put("a")], uint.MaxValue, 2), Commit([range], 1), Commit([Delete("a"), keeping], 1, 1),
            new() { FirstPosition = 1 },
        ];

        Assert.All(malformed, commit => Assert.NotNull(CommitLayout.Problem(commit)));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    [InlineData(2 + JournalCommit.MaxSkippedPositions, true)]
    [InlineData(3 + JournalCommit.MaxSkippedPositions, false)]
    public async Task FirstPosition_IsKept_OrTheCommitFails(long first, bool isKept)
    {
        IEventStreams journal = _fixture.Journal();
        await journal.AppendAsync(new("a", [new(1, default)]));
        var append = new AppendRequest("a", [new(1, default), new(2, default)]) { IsRelative = true };

        Apply(CommitEncoding.ToCommand(new(new()) { Appends = [append], FirstPosition = first }, ByteString.Empty));
        await journal.AppendAsync(new("b", [new(1, default)]));
        _fixture.Keyspace.Reopen();

        long[] expected = isKept ? [1, first, first + 1, first + 2] : [1, 2];
        Assert.Equal(expected, await PositionsAsync(new()));
        Assert.Equal(expected[..^1], await PositionsAsync(new() { Stream = "a" }));
        _fixture.AssertHashIsOfContent();

        ValueTask<long[]> PositionsAsync(EventQuery query) =>
            journal.ReadAsync(query).SelectMany(page => page).Select(e => e.Position).ToArrayAsync();
    }

    private static OperationCommand Put(string key) => new() { Put = new() { Key = ByteString.CopyFromUtf8(key) } };

    private static OperationCommand Delete(string key) =>
        new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8(key) } };

    private static CommitCommand Commit(OperationCommand[] writes, params uint[] steps) =>
        new() { Txn = new() { Success = { writes } }, Steps = { steps } };

    private CommandResult Apply(CommitCommand commit) => _fixture.Keyspace.Apply(new Command { Commit = commit });
}
