using Google.Protobuf;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Tests.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>A write's result takes bounded memory, whatever small commands ask for.</summary>
public sealed class EntryApplierTests : IDisposable
{
    private const int ValueBytes = 1 << 20;

    private readonly KeyspaceFixture _keyspace = new();

    public EntryApplierTests()
    {
        _keyspace.Put("large", new string('v', ValueBytes));
    }

    public void Dispose() => _keyspace.Dispose();

    [Fact]
    public void ApplyWaiting_SmallEntriesWithLargeAnswers_AreAppliedSomeAtATime()
    {
        const int Entries = 20;
        var applier = new EntryApplier(_keyspace.StateMachine);
        applier.Add(Writes(Entries) with { AreResultsAwaited = true });
        int transactions = 0;
        for (int applied = 0; applied < Entries; transactions++)
        {
            List<AppliedEntry> some = applier.ApplyWaiting(out _);
            Assert.InRange(some.Count, 1, 8);
            Assert.All(
                some,
                entry => Assert.Equal(ValueBytes, entry.Results[0].Txn.Results[1].Range.KeyValues[0].Value.Length));
            applied += some.Count;
        }

        Assert.False(applier.AnyWaiting);
        Assert.Equal(3, transactions);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ApplyWaiting_SmallEntriesThatSweepOrDeleteLargeValues_AreAppliedSomeAtATime(bool sweeps)
    {
        string[] keys = [.. Enumerable.Range(0, 10).Select(i => $"k{i}")];
        Array.ForEach(keys, key => _keyspace.Put(key, new string('v', ValueBytes)));
        if (sweeps)
        {
            _keyspace.Apply(new Command { Compact = new() { Revision = _keyspace.StateMachine.Revision } });
        }

        ulong index = _keyspace.StateMachine.AppliedIndex;
        var applier = new EntryApplier(_keyspace.StateMachine);
        applier.Add(new ApplyEffect([.. keys.Select(EntryFor)]));

        Assert.Equal(sweeps ? 1 : 4, applier.ApplyWaiting(out _).Count);
        while (applier.AnyWaiting)
        {
            Assert.NotEmpty(applier.ApplyWaiting(out _));
        }

        Assert.Equal(index, _keyspace.StateMachine.AppliedIndex);

        Entry EntryFor(string key)
        {
            Command command = sweeps
                ? new() { Put = Put("small").Put }
                : new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8(key) } };
            byte[] payload = new CommandBatch { Commands = { command } }.ToByteArray();
            return new Entry(new LogIndex(++index), new Term(1), EntryKind.Command, payload);
        }
    }

    [Fact]
    public void ApplyWaiting_NobodyWaits_ReadsNothing()
    {
        const int Entries = 20;
        var applier = new EntryApplier(_keyspace.StateMachine);
        applier.Add(Writes(Entries));
        List<AppliedEntry> applied = applier.ApplyWaiting(out _);
        Assert.Equal(Entries, applied.Count);
        Assert.All(applied, entry => Assert.Null(entry.Results[0].Txn));
        Assert.Equal(2 + Entries, _keyspace.StateMachine.Revision);
    }

    [Fact]
    public void Apply_AnswerOverItsBound_IsLeftOutAndTheCommandIsDone()
    {
        int reads = (int)(KeyspaceLayout.MaxResultBytes / ValueBytes);
        var txn = new TxnCommand { Success = { Put("a"), Enumerable.Repeat(Read(), reads), Put("b") } };
        CommandResult result = _keyspace.Apply(new Command { Txn = txn });
        Assert.Equal(new CommandResult { Revision = 3, PreviousLeftOut = true }, result);
        Assert.Equal(3, _keyspace.Everything().Count);
    }

    [Fact]
    public void Apply_AnswersOfOneEntryOverTheirBound_AreLeftOutFromThereOn()
    {
        int reads = (int)(KeyspaceLayout.MaxResultBytes / ValueBytes);
        var batch = new CommandBatch
        {
            Commands = { Enumerable.Repeat(Write(), reads + 1), new Command { Put = Put("b").Put } },
        };
        List<CommandResult> results = _keyspace.Apply([batch]);
        Assert.Equal(
            [.. Enumerable.Repeat(false, reads - 1), true, true, false], results.Select(r => r.PreviousLeftOut));
        Assert.Equal(Enumerable.Range(3, reads + 2).Select(r => (long)r), results.Select(r => r.Revision));
    }

    [Fact]
    public void Apply_OthersOfTheEntryHaveLargeAnswers_SmallOnesAreThere()
    {
        // As many as would use up what the large ones leave.
        int reads = (int)(KeyspaceLayout.MaxResultBytes / ValueBytes);
        int swaps = ValueBytes / 100;
        var swap = new Command { Txn = new TxnCommand { Success = { Put("b") } } };
        List<CommandResult> results = _keyspace.Apply(
            [new CommandBatch { Commands = { Enumerable.Repeat(Write(), reads), Enumerable.Repeat(swap, swaps) } }]);
        Assert.All(results.TakeLast(swaps), result => Assert.True(result.Txn?.Succeeded));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Apply_WhoeverWaits_GivesTheSameStateAndTheSameAnswersAgain(int seed)
    {
        const int Commands = 500;
        using var awaited = new KeyspaceFixture(seed);
        using var replayed = new KeyspaceFixture(seed);
        var generator = new CommandGenerator(seed);
        var entries = new List<CommandBatch>
        {
            new() { Commands = { new Command { SessionRegister = new SessionRegisterCommand() } } },
        };
        ulong session = Assert.Single(awaited.Apply(entries)).SessionId;
        for (ulong sequence = 1; sequence <= Commands; sequence++)
        {
            Command command = sequence % 2 == 0
                ? generator.Command()
                : new Command { Txn = generator.Txn(awaited.StateMachine.Revision) };
            command.Session = sequence % 3 == 0 || command.LeaseCheckpoint is not null
                ? null
                : new SessionRequest { Id = session, Sequence = sequence };
            entries.Add(new CommandBatch { Commands = { command } });
            awaited.Apply([entries[^1]]);
        }

        using (ApplyBatch batch = replayed.StateMachine.BeginApply())
        {
            batch.AreResultsAwaited = false;
            for (int i = 0; i < entries.Count; i++)
            {
                batch.Apply((ulong)i + 1, entries[i].ToByteArray());
            }

            batch.Commit();
        }

        Assert.Equal(awaited.StateMachine.State, replayed.StateMachine.State);
        Assert.Equal(HistoryAssert.Dump(awaited), HistoryAssert.Dump(replayed));
        List<CommandBatch> again = entries.FindAll(e => e.Commands[0].Session is not null);
        Assert.Equal(awaited.Apply(again), replayed.Apply(again));
    }

    // After the entry that the value is in.
    private static ApplyEffect Writes(int count) =>
        new(
        [
            .. Enumerable.Range(2, count).Select(i => new Entry(
                new LogIndex((ulong)i), new Term(1), EntryKind.Command,
                new CommandBatch { Commands = { Write() } }.ToByteArray())),
        ]);

    private static Command Write() => new() { Txn = new TxnCommand { Success = { Put("a"), Read() } } };

    private static OperationCommand Put(string key) =>
        new() { Put = new PutCommand { Key = ByteString.CopyFromUtf8(key) } };

    private static OperationCommand Read() =>
        new() { Range = new RangeCommand { Key = ByteString.CopyFromUtf8("large") } };
}
