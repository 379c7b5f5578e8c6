using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class AlarmTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Fact]
    public void NoSpace_RaisedByRequest_RefusesWhatIsNewAndNothingElse()
    {
        _keyspace.Put("a", "1");
        Grant(7);
        Change(AlarmKind.NoSpace);

        Assert.Equal(CommandRefusal.NoSpace, _keyspace.Put("a", "2").Refusal);
        Assert.Equal(CommandRefusal.NoSpace, Grant(8).Refusal);
        Assert.Equal(
            CommandRefusal.NoSpace,
            Txn(new OperationCommand { Txn = new TxnCommand { Failure = { Put("b") } } }).Refusal);
        Assert.Equal(
            CommandRefusal.NotRefused,
            Txn(new OperationCommand { DeleteRange = new DeleteRangeCommand { Key = "b"u8.ToBytes() } }).Refusal);
        Assert.Equal((1L, 3L), (_keyspace.Delete("a"u8.ToArray()).Deleted, _keyspace.StateMachine.Revision));
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Compact(2).Refusal);
        Assert.Equal(CommandRefusal.NotRefused, Revoke(7).Refusal);

        Assert.Equal(1, Change(AlarmKind.NoSpace, isOver: true).Deleted);
        Assert.Equal(0, Change(AlarmKind.NoSpace, isOver: true).Deleted);
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Put("a", "2").Refusal);
    }

    [Fact]
    public void Exemption_LetsOnlyQueueWorkPass_AndLeavesTheAlarmsAsTheyWere()
    {
        Change(AlarmKind.NoSpace);
        Change(AlarmKind.NoSpace, isOwn: true);
        Change(AlarmKind.NoSpace, member: 2);
        Change(AlarmKind.NoSpace, member: 3, isOwn: true);
        AlarmSet before = _keyspace.StateMachine.Alarms;
        var take = new OperationCommand { DeleteRange = new() { Key = "/harmony/collections/a/q/1"u8.ToBytes() } };
        OperationCommand item = Put("/harmony/collections/a/q/2");
        OperationCommand job = Put("/harmony/collections/harmony.jobs/e/a");
        OperationCommand[][] transactions = [[take, item], [item], [job, item], [job]];

        var exemption = new AlarmExemption(
            [.. transactions.Select(each => new Command { Txn = new() { Success = { each } } })], before);
        CommandResult[] results =
            exemption.ResultsOf([.. _keyspace.Apply([CommandBatch.Parser.ParseFrom(exemption.Payload.Span)])]);

        Assert.Equal([false, true, true, false], results.Select(result => result.Refusal == CommandRefusal.NoSpace));
        Assert.Equal([2L, 2, 2, 3], results.Select(result => result.Revision));
        Assert.Equal(before.All, _keyspace.StateMachine.Alarms.All);
    }

    [Fact]
    public void Corrupt_RaisedByRequest_RefusesEveryChangeAndLetsTheSweepGoOn()
    {
        _keyspace.Put("a", "1");
        Grant(7);
        Change(AlarmKind.Corrupt);
        Change(AlarmKind.NoSpace);

        CommandResult[] results =
        [
            _keyspace.Put("a", "2"),
            _keyspace.Delete("a"u8.ToArray()),
            Txn(new OperationCommand { DeleteRange = new DeleteRangeCommand { Key = "a"u8.ToBytes() } }),
            _keyspace.Compact(2), Grant(8), Revoke(7),
        ];
        Assert.All(results, r => Assert.Equal((CommandRefusal.Corrupt, 2L), (r.Refusal, r.Revision)));
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Sweep().Refusal);
        Assert.Equal(1, _keyspace.Everything().Count);
    }

    [Fact]
    public void Alarm_OfAMemberItself_ForbidsNothingAndIsItsOwnToTakeBack()
    {
        Change(AlarmKind.NoSpace, isOwn: true);
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Put("a", "1").Refusal);

        // The member does not override an operator who also raises it.
        Change(AlarmKind.NoSpace);
        Assert.Equal(0, Change(AlarmKind.NoSpace, isOver: true, isOwn: true).Deleted);
        Assert.Equal(CommandRefusal.NoSpace, _keyspace.Put("a", "2").Refusal);
        Assert.Equal(1, Change(AlarmKind.NoSpace, isOver: true).Deleted);
        Assert.Empty(_keyspace.StateMachine.Alarms.All);
    }

    [Fact]
    public void R52_Alarms_ArePartOfTheStateAndItsHash()
    {
        var empty = _keyspace.StateMachine.StateHash.Value;
        Change(AlarmKind.Corrupt, member: 3);
        Change(AlarmKind.NoSpace, member: 2, isOwn: true);
        AssertHash(isEmpty: false);

        _keyspace.Reopen();
        Assert.Equal(
            [
                new StoredAlarm(2, AlarmKind.NoSpace, AlarmSources.Member),
                new StoredAlarm(3, AlarmKind.Corrupt, AlarmSources.Request),
            ],
            _keyspace.StateMachine.Alarms.All);
        Assert.Equal(CommandRefusal.Corrupt, _keyspace.Put("a", "1").Refusal);
        Change(AlarmKind.Corrupt, member: 3, isOver: true);
        Change(AlarmKind.NoSpace, member: 2, isOver: true);
        AssertHash(isEmpty: true);

        void AssertHash(bool isEmpty)
        {
            using var read = _keyspace.Store.BeginRead();
            Assert.Equal(KeyspaceReader.ComputeHash(read).Value, _keyspace.StateMachine.StateHash.Value);
            Assert.Equal(isEmpty, _keyspace.StateMachine.StateHash.Value == empty);
        }
    }

    [Fact]
    public void Alarm_OneMoreThanThereCanBe_IsRefused()
    {
        for (ulong member = 1; member <= AlarmSet.AlarmsMax; member++)
        {
            Assert.Equal(CommandRefusal.NotRefused, Change(AlarmKind.NoSpace, member).Refusal);
        }

        Assert.Equal(CommandRefusal.TooManyAlarms, Change(AlarmKind.Corrupt).Refusal);
        Assert.Equal(CommandRefusal.NotRefused, Change(AlarmKind.NoSpace, isOwn: true).Refusal);
    }

    private static OperationCommand Put(string key) =>
        new() { Put = new PutCommand { Key = Google.Protobuf.ByteString.CopyFromUtf8(key) } };

    private CommandResult Change(AlarmKind kind, ulong member = 1, bool isOver = false, bool isOwn = false) =>
        _keyspace.Apply(new Command
        {
            Alarm = new AlarmCommand { MemberId = member, Kind = (int)kind, IsOver = isOver, IsOwn = isOwn },
        });

    private CommandResult Txn(OperationCommand operation) =>
        _keyspace.Apply(new Command { Txn = new TxnCommand { Success = { operation } } });

    private CommandResult Grant(long id) =>
        _keyspace.Apply(new Command { LeaseGrant = new LeaseGrantCommand { Id = id, TimeToLive = 60 } });

    private CommandResult Revoke(long id) =>
        _keyspace.Apply(new Command { LeaseRevoke = new LeaseRevokeCommand { Id = id } });
}

file static class Utf8
{
    public static Google.Protobuf.ByteString ToBytes(this ReadOnlySpan<byte> text) =>
        Google.Protobuf.ByteString.CopyFrom(text);
}
