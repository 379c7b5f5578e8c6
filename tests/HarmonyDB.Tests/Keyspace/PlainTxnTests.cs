using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Gives the same commands to the path that applies in place, and to the one that decodes.</summary>
public sealed class PlainTxnTests : IDisposable
{
    private const int Seed = 1;
    private const int Keys = 30;

    // It changes nothing, and makes its entry take the general path.
    private static readonly Command NotPlain = new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("none") } };

    private readonly KeyspaceFixture _decoded = new();
    private readonly KeyspaceFixture _plain = new();
    private readonly Random _random = new(Seed);
    private readonly ulong _session;
    private ulong _sequence = 10;

    public PlainTxnTests()
    {
        foreach (KeyspaceFixture keyspace in (KeyspaceFixture[])[_decoded, _plain])
        {
            keyspace.RaiseClusterVersion();
            keyspace.Apply(new Command { LeaseGrant = new() { Id = 1, TimeToLive = 60 } });
            _session = keyspace.Apply(new Command { SessionRegister = new() }).SessionId;
        }
    }

    public void Dispose()
    {
        _decoded.Dispose();
        _plain.Dispose();
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void Entry_OfPlainCommands_DoesAsWhenItIsDecoded(bool areResultsAwaited, bool skipsReads)
    {
        HashSet<CommandRefusal> seen = [];
        for (int i = 0; i < 300; i++)
        {
            byte[] entry = Encode([.. Enumerable.Range(0, _random.Next(1, 5)).Select(_ => NextCommand())]);
            seen.UnionWith(AssertSame(entry, areResultsAwaited, skipsReads).Select(result => result.Refusal));
        }

        Assert.Equal(
            [CommandRefusal.NotRefused, CommandRefusal.LeaseNotFound, CommandRefusal.SessionExpired], seen.Order());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Entry_WithAChangedByte_IsNotTaken_OrDoesAsWhenItIsDecoded()
    {
        int taken = 0;
        for (int i = 0; i < 10_000; i++)
        {
            byte[] entry = Encode(NextCommand());
            entry[_random.Next(entry.Length)] ^= (byte)(1 << _random.Next(8));
            if (PlainCommands.Count(entry) > 0)
            {
                AssertSame(entry);
                taken++;
            }
        }

        Assert.InRange(taken, 1000, 9000);
    }

    [Fact]
    public void Transaction_ThatNeedsACheckOfTheGeneralPath_IsNotTaken()
    {
        var txn = new TxnCommand { Success = { new OperationCommand { Put = new() { Key = Key(1) } } } };
        byte[] ofCaller = Encode(new Command { Txn = txn, Caller = new Caller() });

        Assert.Equal(1, PlainCommands.Count(ofCaller));
        Assert.Equal(0, PlainCommands.Count(ofCaller, checksRights: true));
        Assert.Equal(0, PlainCommands.Count(ofCaller, ClusterVersion.V1));
        Assert.False(PlainTxn.IsPlain(new TxnCommand(txn) { Success = { txn.Success } }.ToByteArray()));
        Assert.False(PlainTxn.IsPlain(new TxnCommand(txn) { Failure = { txn.Success } }.ToByteArray()));
        for (int levels = 2; levels < 40; levels++)
        {
            txn = new TxnCommand { Success = { new OperationCommand { Txn = txn } } };
            Assert.NotEqual(TxnRules.IsTooDeep(txn), PlainTxn.IsPlain(txn.ToByteArray()));
        }
    }

    private static byte[] Encode(params Command[] commands) =>
        new CommandBatch { Commands = { commands } }.ToByteArray();

    private static ByteString Key(int number) => ByteString.CopyFromUtf8($"{number:d3}");

    private CommandResult[] AssertSame(byte[] entry, bool areResultsAwaited = true, bool skipsReads = false)
    {
        (CommandResult[] expected, long expectedBytes) = Apply(_decoded, [.. entry, .. Encode(NotPlain)]);
        (CommandResult[] results, long bytes) = Apply(_plain, entry);

        Assert.Equal(expected.Length - 1, PlainCommands.Count(entry));
        Assert.Equal(areResultsAwaited ? expected[..^1] : [], results);
        Assert.True(
            _decoded.StateMachine.State == _plain.StateMachine.State,
            $"Entry {_plain.StateMachine.AppliedIndex} of seed {Seed} led to another state.");
        Assert.Equal(expectedBytes, bytes);
        return expected;

        (CommandResult[], long) Apply(KeyspaceFixture keyspace, byte[] payload)
        {
            using ApplyBatch batch = keyspace.StateMachine.BeginApply();
            (batch.AreResultsAwaited, batch.SkipsReads) = (areResultsAwaited, skipsReads);
            CommandResult[] applied = [.. batch.Apply(keyspace.StateMachine.AppliedIndex + 1, payload)];
            batch.Commit();
            return (applied, batch.AnswerBytes);
        }
    }

    private bool OneIn(int cases) => _random.Next(cases) == 0;

    private ByteString NextValue() => ByteString.CopyFrom(new byte[OneIn(200) ? 2500 : _random.Next(3)]);

    private Command NextCommand()
    {
        int key = _random.Next(Keys / 2);
        if (OneIn(5))
        {
            return new Command { Put = new() { Key = Key(key), Value = Key(key) } };
        }

        // New, repeated, overtaken and forgotten requests.
        ulong sequence = ++_sequence - (ulong)(OneIn(4) ? _random.Next(6) : 0);
        return new Command
        {
            Txn = NextTxn(levels: 3, ref key),
            Session = OneIn(3) ? null : new() { Id = _session, Sequence = sequence, AnsweredThrough = sequence - 4 },
            Caller = OneIn(2) ? null : OneIn(2) ? new Caller() : new Caller { User = "ann", Revision = 2 },
            WorkClass = (uint)_random.Next(3),
        };
    }

    private TxnCommand NextTxn(int levels, ref int key)
    {
        var txn = new TxnCommand();
        while (OneIn(2))
        {
            txn.Compares.Add(new CompareCommand
            {
                Result = (CompareCommand.Types.Result)_random.Next(4),
                Target = (CompareCommand.Types.Target)_random.Next(5),
                Key = Key(_random.Next(Keys)),
                RangeEnd = OneIn(4) ? Key(_random.Next(Keys)) : ByteString.Empty,
                Value = NextValue(),
                Number = OneIn(2) ? _random.Next(3) : _random.NextInt64(_plain.StateMachine.State.Revision),
            });
        }

        for (int i = _random.Next(1, 5); i > 0; i--)
        {
            key += _random.Next(1, 3);
            long lease = OneIn(20) ? long.MaxValue : _random.Next(2);
            txn.Success.Add(
                levels > 1 && OneIn(3) ? new OperationCommand { Txn = NextTxn(levels - 1, ref key) }
                : OneIn(3) ? new OperationCommand { DeleteRange = new() { Key = Key(key) } }
                : new OperationCommand { Put = new() { Key = Key(key), Value = NextValue(), Lease = lease } });
        }

        return txn;
    }
}
