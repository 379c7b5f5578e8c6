using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class TxnTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Fact]
    public void Txn_SeveralWrites_HaveOneRevisionAndComeInOrder()
    {
        _keyspace.Put("z", "0");
        var result = Apply(new TxnCommand { Success = { Put("b", "1"), Put("a", "2"), Delete("z"), Range("a", "~") } });
        Assert.Equal((3L, true), (result.Revision, result.Txn.Succeeded));
        Assert.Equal(3, _keyspace.StateMachine.Revision);
        Assert.Equal(
            ["3 put 62 3 1 0 MQ== new", "3 put 61 3 1 0 Mg== new", "3 delete 7A 2 MA=="],
            HistoryAssert.Events(_keyspace, 3));
        Assert.Equal(["a", "b"], result.Txn.Results[3].Range.KeyValues.Select(k => k.Key.ToStringUtf8()));
        Assert.Equal(1, result.Txn.Results[2].DeleteRange.Deleted);
        HistoryAssert.IsWhole(0, _keyspace);

        Assert.Equal(4, Apply(new TxnCommand { Success = { Put("a", "3"), Put("b", "4") } }).Revision);
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Compact(4).Refusal);
        HistoryAssert.IsWhole(0, _keyspace);
        Assert.Equal(5, Apply(new TxnCommand { Success = { Put("b", "5"), Put("a", "6") } }).Revision);
        HistoryAssert.IsWhole(0, _keyspace);
        Assert.Equal(["3", "4"], _keyspace.Range(new RangeRequest("a"u8.ToArray(), "c"u8.ToArray()) { Revision = 4 })
            .KeyValues.Select(Text));
    }

    [Fact]
    public void Txn_CompareAndSet_WritesOnlyWhatItsComparisonAllows()
    {
        var create = new TxnCommand
        {
            Compares = { Compare("a", CompareCommand.Types.Target.Version, 0) },
            Success = { Put("a", "1") },
            Failure = { Range("a") },
        };
        Assert.True(Apply(create).Txn.Succeeded);
        var lost = Apply(create);
        Assert.Equal((false, 2L), (lost.Txn.Succeeded, lost.Revision));
        Assert.Equal("1", Assert.Single(lost.Txn.Results[0].Range.KeyValues).Value.ToStringUtf8());
    }

    [Fact]
    public void Txn_ComparisonOfTheTransactionInside_SeesNothingOfTheOneAround()
    {
        var inner = new TxnCommand
        {
            Compares = { Compare("a", CompareCommand.Types.Target.Version, 0) },
            Success = { Put("b", "created") },
            Failure = { Put("b", "no") },
        };
        var result = Apply(new TxnCommand { Success = { Put("a", "1"), new OperationCommand { Txn = inner } } });
        Assert.True(result.Txn.Results[1].Txn.Succeeded);
        Assert.Equal(2, _keyspace.StateMachine.Revision);
    }

    [Fact]
    public void Txn_ComparisonOfARange_HoldsIfItDoesForEachKey()
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("b", "1");
        _keyspace.Put("b", "2");
        bool Holds(CompareCommand compare, string end)
        {
            compare.RangeEnd = ByteString.CopyFromUtf8(end);
            return Apply(new TxnCommand { Compares = { compare } }).Txn.Succeeded;
        }

        Assert.True(Holds(Compare("a", CompareCommand.Types.Target.Version, 1), "b"));
        Assert.False(Holds(Compare("a", CompareCommand.Types.Target.Version, 1), "c"));
        Assert.True(Holds(Compare("a", CompareCommand.Types.Target.Version, 3, CompareCommand.Types.Result.Less), "c"));
        Assert.True(Holds(Compare("x", CompareCommand.Types.Target.Version, 0), "y"));
        Assert.False(
            Holds(Compare("x", CompareCommand.Types.Target.Value, 0, CompareCommand.Types.Result.NotEqual), "y"));
        Assert.Equal(4, _keyspace.StateMachine.Revision);
    }

    [Fact]
    public void Txn_AnythingRefused_WritesNothing()
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("a", "2");
        _keyspace.Compact(3);
        var missing = Put("new", "");
        missing.Put.IgnoreValue = true;
        var leased = Put("l", "1");
        leased.Put.Lease = 9;
        foreach (var (bad, refusal) in new[]
        {
            (missing, CommandRefusal.KeyNotFound),
            (leased, CommandRefusal.LeaseNotFound),
            (Range("a", revision: 2), CommandRefusal.Compacted),
            (Range("a", revision: 4), CommandRefusal.FutureRevision),
        })
        {
            var result = Apply(new TxnCommand
            {
                Success = { Put("b", "1"), new OperationCommand { Txn = new TxnCommand { Success = { bad } } } },
            });
            Assert.Equal((refusal, 3L), (result.Refusal, result.Revision));
            Assert.Null(result.Txn);
            var notTaken = Apply(new TxnCommand { Failure = { bad } });
            Assert.Equal(CommandRefusal.NotRefused, notTaken.Refusal);
        }

        Assert.Equal(1, _keyspace.Everything().Count);
    }

    [Fact]
    public void Put_Keeping_KeepsTheValueOrTheLease()
    {
        _keyspace.Apply(new Command { LeaseGrant = new LeaseGrantCommand { Id = 7, TimeToLive = 10 } });
        _keyspace.Put("a", "1", lease: 7);
        _keyspace.Apply(new Command
        {
            Put = new PutCommand
            {
                Key = ByteString.CopyFromUtf8("a"),
                Value = ByteString.CopyFromUtf8("2"),
                IgnoreLease = true,
            },
        });
        var kept = Assert.Single(_keyspace.Everything().KeyValues);
        Assert.Equal(("2", 7L, 2L), (Text(kept), kept.Lease, kept.Version));
        _keyspace.Apply(
            new Command { Put = new PutCommand { Key = ByteString.CopyFromUtf8("a"), IgnoreValue = true } });
        kept = Assert.Single(_keyspace.Everything().KeyValues);
        Assert.Equal(("2", 0L, 3L), (Text(kept), kept.Lease, kept.Version));
        var refused = _keyspace.Apply(
            new Command { Put = new PutCommand { Key = ByteString.CopyFromUtf8("b"), IgnoreLease = true } });
        Assert.Equal((CommandRefusal.KeyNotFound, 4L), (refused.Refusal, refused.Revision));
    }

    [Fact]
    public void Put_KeepingTheValueOfAMissingKeyWithAMissingLease_NamesTheLeaseFromClusterVersion2()
    {
        var put = new Command
        {
            Put = new PutCommand { Key = ByteString.CopyFromUtf8("a"), IgnoreValue = true, Lease = 7 },
        };
        Assert.Equal(CommandRefusal.KeyNotFound, _keyspace.Apply(put).Refusal);
        _keyspace.RaiseClusterVersion();
        Assert.Equal(CommandRefusal.LeaseNotFound, _keyspace.Apply(put).Refusal);
    }

    [Fact]
    public void Apply_TransactionNobodyWouldPropose_IsCorruption()
    {
        foreach (var bad in new[]
        {
            new TxnCommand { Success = { Put("a", "1"), Put("a", "2") } },
            new TxnCommand { Success = { Put("", "1") } },
            new TxnCommand { Success = { new OperationCommand() } },
            new TxnCommand { Compares = { new CompareCommand() } },
            new TxnCommand { Success = { Put(new string('k', KeyspaceLayout.KeyBytesMax + 1), "") } },
        })
        {
            Assert.Throws<KeyspaceCorruptException>(() => Apply(bad));
        }
    }

    [Fact]
    public void Apply_MoreLevelsThanAreTakenNow_IsAppliedAndItsFirstAnswerIsKept()
    {
        var txn = new TxnCommand { Success = { Put("a", "1") } };
        for (var levels = 1; levels < 127; levels++)
        {
            txn = new TxnCommand { Success = { new OperationCommand { Txn = txn } } };
        }

        var session = _keyspace.Apply(new Command { SessionRegister = new SessionRegisterCommand() }).SessionId;
        var command = new Command { Txn = txn, Session = new SessionRequest { Id = session, Sequence = 1 } };
        var first = _keyspace.Apply(command);
        Assert.Equal((CommandRefusal.NotRefused, 2L), (first.Refusal, first.Revision));
        Assert.Equal(first, _keyspace.Apply(command));
    }

    private static OperationCommand Put(string key, string value) =>
        new() { Put = new PutCommand { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) } };

    private static OperationCommand Delete(string key, string end = "") => new()
    {
        DeleteRange =
            new DeleteRangeCommand { Key = ByteString.CopyFromUtf8(key), RangeEnd = ByteString.CopyFromUtf8(end) },
    };

    private static OperationCommand Range(string key, string end = "", long revision = 0) => new()
    {
        Range = new RangeCommand
        {
            Key = ByteString.CopyFromUtf8(key),
            RangeEnd = ByteString.CopyFromUtf8(end),
            Revision = revision,
        },
    };

    private static CompareCommand Compare(
        string key,
        CompareCommand.Types.Target target,
        long number,
        CompareCommand.Types.Result result = CompareCommand.Types.Result.Equal) =>
        new() { Key = ByteString.CopyFromUtf8(key), Target = target, Number = number, Result = result };

    private static string Text(KeyValue keyValue) => System.Text.Encoding.UTF8.GetString(keyValue.Value.Span);

    private CommandResult Apply(TxnCommand txn) => _keyspace.Apply(new Command { Txn = txn });
}
