using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Tests.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Messages;

/// <summary>
/// A batch that a peer forwards is in the log of every member once it is taken: one that could not be applied would
/// stop them all, for good.
/// </summary>
public sealed class ForwardedBatchTests
{
    private static readonly LimitSettings Limits = TestSettings.Read().Limits;

    [Fact]
    public void BatchProblem_BatchesOfEveryKind_HaveNone() =>
        Assert.All(Samples(), payload => Assert.Null(CommandLimits.BatchProblem(payload, Limits)));

    [Fact]
    public void BatchProblem_FieldThatThisVersionDoesNotKnow_IsOne() => Assert.Contains(
        "understands",
        CommandLimits.BatchProblem((byte[])[.. Samples()[0], 0xF8, 0x3F, 1], Limits),
        StringComparison.Ordinal);

    [Fact]
    public void BatchProblem_NoCommandsOrNoOperation_IsOne()
    {
        Assert.NotNull(CommandLimits.BatchProblem((byte[])[], Limits));
        Assert.NotNull(
            CommandLimits.BatchProblem(new CommandBatch { Commands = { new Command() } }.ToByteArray(), Limits));
    }

    [Fact]
    public void BatchProblem_CommandOverALimit_IsOne()
    {
        byte[] payload =
                new CommandBatch { Commands = { Put("a", 1), Put(new string('k', Limits.KeyBytesMaximum + 1), 1) } }
            .ToByteArray();
        Assert.Contains("max-key-bytes", CommandLimits.BatchProblem(payload, Limits), StringComparison.Ordinal);
    }

    [Fact]
    public void Problem_TransactionAgainstTheRules_IsNamed()
    {
        OperationCommand put = new() { Put = new PutCommand { Key = ByteString.CopyFromUtf8("a") } };
        OperationCommand keeping = new()
        {
            Put = new PutCommand
            {
                Key = ByteString.CopyFromUtf8("a"),
                Value = ByteString.CopyFromUtf8("v"),
                IgnoreValue = true,
            },
        };
        OperationCommand order =
            new() { Range = new RangeCommand { Key = ByteString.CopyFromUtf8("a"), SortOrder = 3 } };
        var range = new OperationCommand { Range = new RangeCommand { Key = ByteString.CopyFromUtf8("a") } };
        var many = new TxnCommand { Success = { Enumerable.Repeat(range, 128) } };
        Assert.Null(Problem(many));
        Assert.Equal(
            InvalidRequestReason.TooManyOperations,
            Problem(new TxnCommand { Failure = { Enumerable.Repeat(range, 129) } }));
        Assert.Equal(
            InvalidRequestReason.TooManyOperations,
            Problem(new TxnCommand { Failure = { new OperationCommand { Txn = many } } }));
        Assert.Equal(InvalidRequestReason.DuplicateKey, Problem(new TxnCommand { Success = { put, put } }));
        Assert.Equal(InvalidRequestReason.ValueProvided, Problem(new TxnCommand { Success = { keeping } }));
        Assert.Equal(InvalidRequestReason.InvalidSortOption, Problem(new TxnCommand { Success = { order } }));
        Assert.Equal(InvalidRequestReason.EmptyKey, Problem(new TxnCommand { Compares = { new CompareCommand() } }));
        Assert.Equal(InvalidRequestReason.EmptyKey, Problem(new TxnCommand
        {
            Success =
                { new OperationCommand { Put = new PutCommand { Value = keeping.Put.Value, IgnoreValue = true } } },
        }));
        Assert.Equal(InvalidRequestReason.Malformed, Problem(new TxnCommand { Success = { new OperationCommand() } }));
        Assert.Equal(InvalidRequestReason.KeyTooLarge, Problem(new TxnCommand
        {
            Success =
            {
                new OperationCommand
                {
                    Put = new PutCommand { Key = ByteString.CopyFrom(new byte[Limits.KeyBytesMaximum + 1]) },
                },
            },
        }));
    }

    [Fact]
    public void BatchProblem_RangesThatEndAfterTheLongestKey_HaveNoneAndCanBeApplied()
    {
        using var keyspace = new KeyspaceFixture();
        keyspace.RaiseClusterVersion();
        string longest = new('k', Limits.KeyBytesMaximum);
        keyspace.Put(longest, "value");
        ByteString key = ByteString.CopyFromUtf8(longest);
        ByteString end = ByteString.CopyFromUtf8(longest + '\0');
        var txn = new TxnCommand
        {
            Compares = { new CompareCommand { Key = key, RangeEnd = end, Number = 1 } },
            Success = { new OperationCommand { Range = new RangeCommand { Key = key, RangeEnd = end } } },
        };
        var batch = new CommandBatch { Commands = { new Command { Txn = txn }, Delete(longest, longest + '\0') } };
        Assert.Null(CommandLimits.BatchProblem(batch.ToByteArray(), Limits));
        List<CommandResult> results = keyspace.Apply([batch]);
        Assert.Equal((true, 1), (results[0].Txn.Succeeded, results[1].Deleted));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Trait("Speed", "Slow")]
    public void A11_BatchProblem_DamagedBatches_WhateverHasNoneCanBeApplied(int seed)
    {
        const int Inputs = 10_000;
        using var keyspace = new KeyspaceFixture();
        var mutator = new Mutator(seed, Samples());
        ulong index = 0;
        using ApplyBatch batch = keyspace.StateMachine.BeginApply();
        for (int i = 0; i < Inputs; i++)
        {
            byte[] payload = mutator.Next();
            try
            {
                if (CommandLimits.BatchProblem(payload, Limits) is null)
                {
                    batch.Apply(++index, payload);
                }
            }
            catch (Exception e)
            {
                Assert.Fail($"Seed {seed}, input {i}, {Convert.ToHexStringLower(payload)}: {e}");
            }
        }

        batch.Commit();
        Assert.InRange(index, Inputs / 100ul, Inputs - (Inputs / 10ul));
    }

    [Fact]
    public void Problem_TransactionsInsideOneAnother_WhateverHasNoneCanBeAppliedAndAnswered()
    {
        using var keyspace = new KeyspaceFixture();
        for (int levels = 1; levels <= 128; levels++)
        {
            var batch = new CommandBatch { Commands = { new Command { Txn = Nested(levels) } } };
            bool isTaken = CommandLimits.Problem(batch.Commands[0], Limits) is null;
            Assert.Equal(levels <= TxnRules.LevelsMaximum, isTaken);
            if (isTaken)
            {
                Assert.Null(CommandLimits.BatchProblem(batch.ToByteArray(), Limits));
                var answer = new ForwardedBatchAnswerMessage { Results = { keyspace.Apply([batch]) } };
                Assert.Equal(answer, WireParser.Parse(ForwardedBatchAnswerMessage.Parser, answer.ToByteArray()));
            }
        }
    }

    private static TxnCommand Nested(int levels)
    {
        var put = new PutCommand { Key = ByteString.CopyFromUtf8("a"), PreviousKeyValue = true };
        var txn = new TxnCommand { Success = { new OperationCommand { Put = put } } };
        for (int level = 1; level < levels; level++)
        {
            txn = new TxnCommand { Success = { new OperationCommand { Txn = txn } } };
        }

        return txn;
    }

    private static InvalidRequestReason? Problem(TxnCommand txn) =>
        CommandLimits.Problem(new Command { Txn = txn }, Limits)?.Reason;

    private static byte[][] Samples() =>
    [
        .. ((CommandBatch[])
        [
            new CommandBatch { Commands = { Put("a", 0) } },
            new CommandBatch { Commands = { Put("a", 10), Put("b", 200), Delete("a", "") } },
            new CommandBatch { Commands = { Delete("a", "\0"), Put("ab", 1) } },
            new CommandBatch { Commands = { Delete("b", "a"), Delete("a", "c") } },
            new CommandBatch
            {
                Commands =
                    { Put("a", 1), new Command { Compact = new CompactCommand { Revision = 2, SweepOnly = true } } },
            },
            .. Enumerable.Range(1, 6).Select(
                seed => new CommandBatch { Commands = { new Command { Txn = new CommandGenerator(seed).Txn(5) } } }),
        ]).Select(b => b.ToByteArray()),
    ];

    private static Command Put(string key, int valueBytes) => new()
    {
        Put = new PutCommand
        {
            Key = ByteString.CopyFromUtf8(key),
            Value = ByteString.CopyFrom(MessageSamples.Bytes(valueBytes)),
            Lease = 5,
            PreviousKeyValue = true,
        },
    };

    private static Command Delete(string key, string rangeEnd) => new()
    {
        DeleteRange = new DeleteRangeCommand
        {
            Key = ByteString.CopyFromUtf8(key),
            RangeEnd = ByteString.CopyFromUtf8(rangeEnd),
            PreviousKeyValues = true,
        },
    };
}
