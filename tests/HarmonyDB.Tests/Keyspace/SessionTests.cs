using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Requests of sessions as the log has them: once, twice, out of order, too late.</summary>
public sealed class SessionTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Fact]
    public void R54_RequestTwiceInTheLog_IsCarriedOutOnceAndGetsTheFirstAnswer()
    {
        var session = Register();
        var first = _keyspace.Apply(Request(session, 1, Put("a", "1")));
        _keyspace.Put("a", "2");

        Assert.Equal(first, _keyspace.Apply(Request(session, 1, Put("a", "1"))));
        Assert.Equal((2L, 3L, "2"), (first.Revision, _keyspace.StateMachine.Revision, ValueOf("a")));
    }

    [Fact]
    public void R54_DeleteAndTransactionTwice_AnswerWhatTheyDidTheFirstTime()
    {
        var session = Register();
        _keyspace.Put("a", "1");
        var txn = new Command
        {
            Txn = new TxnCommand
            {
                Compares =
                {
                    new CompareCommand
                    {
                        Key = ByteString.CopyFromUtf8("a"),
                        Target = CompareCommand.Types.Target.Version,
                        Number = 1,
                    },
                },
                Success =
                {
                    new OperationCommand
                    {
                        DeleteRange =
                            new DeleteRangeCommand { Key = ByteString.CopyFromUtf8("a"), PreviousKeyValues = true },
                    },
                },
            },
        };
        var first = _keyspace.Apply(Request(session, 1, txn));
        Assert.True(first.Txn.Succeeded);
        Assert.Equal(first, _keyspace.Apply(Request(session, 1, txn)));

        _keyspace.Put("b", "1");
        var delete = new Command { DeleteRange = new DeleteRangeCommand { Key = ByteString.CopyFromUtf8("b") } };
        Assert.Equal(1, _keyspace.Apply(Request(session, 2, delete)).Deleted);
        Assert.Equal(1, _keyspace.Apply(Request(session, 2, delete)).Deleted);
    }

    [Fact]
    public void R54_RequestTwiceInOneEntry_IsCarriedOutOnce()
    {
        var session = Register();
        var results = _keyspace.Apply([new CommandBatch
        {
            Commands =
            {
                Request(session, 1, Put("a", "1")),
                Request(session, 2, Put("b", "1")),
                Request(session, 1, Put("a", "1")),
                Request(session, 3, Put("c", "1")),
            },
        }]);

        Assert.Equal([2L, 3L, 2L, 4L], results.Select(r => r.Revision));
        AssertHash();
    }

    [Fact]
    public void R54_RequestsOutOfOrder_AreEachCarriedOutOnce()
    {
        var session = Register();
        Assert.Equal(2, _keyspace.Apply(Request(session, 5, Put("e", "1"))).Revision);
        Assert.Equal(3, _keyspace.Apply(Request(session, 2, Put("b", "1"))).Revision);
        Assert.Equal(2, _keyspace.Apply(Request(session, 5, Put("e", "1"))).Revision);
        Assert.Equal(3, _keyspace.Apply(Request(session, 2, Put("b", "1"))).Revision);
        Assert.Equal(4, _keyspace.Apply(Request(session, 4, Put("d", "1"))).Revision);
    }

    [Fact]
    public void R54_RefusedRequest_IsRefusedTheSecondTimeToo()
    {
        var session = Register();
        var put = Put("a", "1");
        put.Put.Lease = 7;
        Assert.Equal(CommandRefusal.LeaseNotFound, _keyspace.Apply(Request(session, 1, put)).Refusal);
        _keyspace.Apply(new Command { LeaseGrant = new LeaseGrantCommand { Id = 7, TimeToLive = 60 } });

        Assert.Equal(CommandRefusal.LeaseNotFound, _keyspace.Apply(Request(session, 1, put)).Refusal);
        Assert.Equal(0, _keyspace.Everything().Count);
    }

    [Fact]
    public void R54_RetryAfterASnapshot_GetsTheFirstAnswer()
    {
        var session = Register();
        var first = _keyspace.Apply(Request(session, 1, Put("a", "1")));
        var backup = new MemoryStream();
        _keyspace.Store.Backup(backup);
        backup.Position = 0;
        var disk = new SimulatedDisk(2);
        disk.CreateDirectory("/data");
        StoreBackup.Restore(backup, "/data/other.hdb", disk);
        using var store = Store.Open("/data/other.hdb", new StoreOptions { Disk = disk });
        var restored = new KeyspaceStateMachine(store);

        using var batch = restored.BeginApply();
        var again = Assert.Single(batch.Apply(restored.AppliedIndex + 1, Entry(Request(session, 1, Put("a", "1")))));
        batch.Commit();

        Assert.Equal((first, 2L), (again, restored.Revision));
    }

    [Fact]
    public void R51_R54_CrashBeforeTheCheckpoint_SessionsAndDataAreOfOneEntryAndReplayGivesBothBack()
    {
        var session = Register();
        _keyspace.Reopen();
        byte[][] entries =
        [
            Entry(Request(session, 1, Put("a", "1"))),
            Entry(Request(session, 2, Put("b", "1"))),
            Entry(Request(session, 1, Put("a", "1"))),
        ];
        Replay(entries);
        var hash = _keyspace.StateMachine.StateHash;
        _keyspace.Crash();
        Replay(entries);

        Assert.Equal(hash, _keyspace.StateMachine.StateHash);
        Assert.Equal((4UL, 3L), (_keyspace.StateMachine.AppliedIndex, _keyspace.StateMachine.Revision));
        AssertHash();
    }

    [Fact]
    public void R54_AnswersOfReadsAtARevision_AreKept()
    {
        var session = Register();
        _keyspace.Put("a", "1");
        var txn = new Command
        {
            Txn = new TxnCommand
            {
                Success =
                {
                    new OperationCommand
                    {
                        Range = new RangeCommand { Key = ByteString.CopyFromUtf8("a"), Revision = 2 },
                    },
                    new OperationCommand { Put = Put("a", "2").Put },
                },
            },
        };
        var answer = _keyspace.Apply(Request(session, 1, txn));
        Assert.Equal("1", answer.Txn.Results[0].Range.KeyValues[0].Value.ToStringUtf8());
        Assert.Equal(answer, _keyspace.Apply(Request(session, 1, txn)));
        Assert.Equal(3, _keyspace.StateMachine.Revision);
    }

    [Fact]
    public void Request_OfNoSessionOrAnExpiredOne_IsRefusedAndWritesNothing()
    {
        Assert.Equal(CommandRefusal.SessionExpired, _keyspace.Apply(Request(77, 1, Put("a", "1"))).Refusal);

        var session = Register();
        _keyspace.Apply(Request(session, 1, Put("a", "1")));
        Expire(_keyspace.StateMachine.AppliedIndex);
        var again = _keyspace.Apply(Request(session, 1, Put("a", "1")));
        Assert.Equal((CommandRefusal.SessionExpired, 2L), (again.Refusal, again.Revision));
        Assert.Equal((2L, 0), (_keyspace.StateMachine.Revision, Sessions().Count));
        AssertHash();
    }

    [Fact]
    public void Expire_SparesWhatWasUsedSince()
    {
        var (old, used) = (Register(), Register());
        var now = _keyspace.StateMachine.AppliedIndex;
        _keyspace.Apply(Request(used, 1, Put("a", "1")));
        Expire(now);

        Assert.Equal([used], Sessions().Select(s => s.Id));
        Assert.Equal(CommandRefusal.SessionExpired, _keyspace.Apply(Request(old, 1, Put("a", "1"))).Refusal);
        Assert.Equal(2, _keyspace.Apply(Request(used, 1, Put("a", "2"))).Revision);
    }

    [Fact]
    public void AnsweredThrough_LetsTheAnswersGo()
    {
        var session = Register();
        for (ulong sequence = 1; sequence <= 10; sequence++)
        {
            _keyspace.Apply(Request(session, sequence, Put("a", "1"), answeredThrough: sequence < 10 ? 0 : 8UL));
        }

        using (var read = _keyspace.Store.BeginRead())
        {
            Assert.Equal(2, SessionReader.AnswerRuns(read));
        }

        Assert.Equal(CommandRefusal.SessionExpired, _keyspace.Apply(Request(session, 8, Put("a", "1"))).Refusal);
        Assert.Equal(10, _keyspace.Apply(Request(session, 9, Put("a", "1"))).Revision);
        Assert.Equal(11, _keyspace.StateMachine.Revision);
        AssertHash();
    }

    [Fact]
    public void Answers_MoreThanASessionKeeps_TheOldestAreLetGo()
    {
        var session = Register();
        _keyspace.Put("a", new string('v', 60_000));
        for (ulong sequence = 1; sequence <= 30; sequence++)
        {
            var put = Put("a", new string('v', 60_000));
            put.Put.PreviousKeyValue = true;
            _keyspace.Apply(Request(session, sequence, put));
        }

        var record = Assert.Single(Sessions()).Record;
        Assert.InRange(record.AnswerBytes, 1, KeyspaceLayout.MaxSessionResultBytes);
        Assert.InRange(record.EvictedThrough, 10UL, 20UL);
        Assert.Equal(
            CommandRefusal.SessionExpired,
            _keyspace.Apply(Request(session, record.EvictedThrough, Put("a", "1"))).Refusal);
        Assert.Equal(32, _keyspace.Apply(Request(session, 30, Put("a", "1"))).Revision);
        Assert.Equal(32, _keyspace.StateMachine.Revision);
        AssertHash();
    }

    [Fact]
    public void Answer_LargerThanIsKept_IsKnownToHaveHappened()
    {
        var session = Register();
        _keyspace.Put("a", new string('v', KeyspaceLayout.MaxCachedResultBytes));
        var put = Put("a", "1");
        put.Put.PreviousKeyValue = true;
        Assert.Single(_keyspace.Apply(Request(session, 1, put)).Previous);

        var again = _keyspace.Apply(Request(session, 1, put));
        Assert.Equal((true, 3L, 0), (again.PreviousLeftOut, again.Revision, again.Previous.Count));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Register_MoreThanThereMayBe_EndsTheOneUsedLeastLately()
    {
        var entry = new CommandBatch();
        for (var i = 0; i < KeyspaceLayout.SessionsMax; i++)
        {
            entry.Commands.Add(new Command { SessionRegister = new SessionRegisterCommand() });
        }

        var ids = _keyspace.Apply([entry]).Select(r => r.SessionId).ToList();
        Assert.Equal(KeyspaceLayout.SessionsMax, ids.Distinct().Count());
        _keyspace.Apply(Request(ids[0], 1, Put("a", "1")));
        var newest = Register();

        var left = Sessions().Select(s => s.Id).ToHashSet();
        Assert.Equal(
            (KeyspaceLayout.SessionsMax, true, false, true),
            (left.Count, left.Contains(ids[0]), left.Contains(ids[1]), left.Contains(newest)));
        AssertHash();
    }

    [Theory]
    [InlineData(0UL, 1UL, 0UL)]
    [InlineData(5UL, 0UL, 0UL)]
    [InlineData(5UL, 3UL, 3UL)]
    public void Request_ThatNoNodeWouldPropose_StopsTheNode(ulong id, ulong sequence, ulong answeredThrough)
    {
        using var batch = _keyspace.StateMachine.BeginApply();
        Assert.Throws<KeyspaceCorruptException>(
            () => batch.Apply(1, Entry(Request(id, sequence, Put("a", "1"), answeredThrough))));
    }

    [Fact]
    public void Request_ThatManagesSessions_StopsTheNode()
    {
        using var batch = _keyspace.StateMachine.BeginApply();
        var nested = new Command { SessionRegister = new SessionRegisterCommand() };
        Assert.Throws<KeyspaceCorruptException>(() => batch.Apply(1, Entry(Request(5, 1, nested))));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void R54_R52_AnyRequestsRetriedInAnyOrder_OneAnswerEachAndEqualStateHoweverBatched(int seed)
    {
        using var other = new KeyspaceFixture(seed + 100);
        var random = new Random(seed);
        var ids = new List<ulong>();
        var sent = new List<(SessionRequest Session, Command Command)>();
        var first = new Dictionary<(ulong, ulong), CommandResult>();
        var entries = new List<CommandBatch>();
        var index = 0UL;
        for (var round = 0; round < 150; round++)
        {
            var entry = new CommandBatch();
            for (var i = random.Next(6); i >= 0; i--)
            {
                entry.Commands.Add(random.Next(25) == 0 || ids.Count == 0
                    ? new Command { SessionRegister = new SessionRegisterCommand() }
                    : random.Next(60) == 0 ? new Command
                    {
                        SessionExpire = new SessionExpireCommand { UnusedSince = index - Math.Min(index, 20) },
                    }
                    : Next(random, ids, sent));
            }

            index++;
            entries.Add(entry);
            foreach (var (command, result) in entry.Commands.Zip(_keyspace.Apply([entry])))
            {
                if (command.SessionRegister is not null)
                {
                    ids.Add(result.SessionId);
                }
                else if (command.Session is { } session && result.Refusal != CommandRefusal.SessionExpired)
                {
                    Assert.True(
                        first.TryAdd((session.Id, session.Sequence), result)
                            || first[(session.Id, session.Sequence)].Equals(result),
                        $"seed {seed}, round {round}");
                }
            }

            AssertHash();
        }

        other.Apply(entries);
        Assert.Equal(_keyspace.StateMachine.StateHash, other.StateMachine.StateHash);
        Assert.Equal(first.Values.Select(r => r.Revision).Distinct().Count(), first.Count);
    }

    private static Command Next(Random random, List<ulong> ids, List<(SessionRequest Session, Command Command)> sent)
    {
        if (sent.Count > 0 && random.Next(3) == 0)
        {
            // From the newest back: what is too old is evicted.
            var (session, command) = sent[^(1 + random.Next(Math.Min(sent.Count, 12)))];
            return Request(session.Id, session.Sequence, command, session.AnsweredThrough);
        }

        var id = ids[random.Next(ids.Count)];
        var sequence = (ulong)sent.Count + 1;
        var request = (
            new SessionRequest
            {
                Id = id,
                Sequence = sequence,
                AnsweredThrough = sequence - Math.Min(sequence, (ulong)random.Next(1, 20)),
            },
            Put($"k{random.Next(10)}", $"{sequence}"));
        sent.Add(request);
        return Request(id, sequence, request.Item2, request.Item1.AnsweredThrough);
    }

    private static Command Put(string key, string value) =>
        new() { Put = new PutCommand { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) } };

    private static Command Request(ulong session, ulong sequence, Command command, ulong answeredThrough = 0)
    {
        var request = command.Clone();
        request.Session = new SessionRequest { Id = session, Sequence = sequence, AnsweredThrough = answeredThrough };
        return request;
    }

    private static byte[] Entry(Command command) => new CommandBatch { Commands = { command } }.ToByteArray();

    private void Replay(byte[][] entries)
    {
        using var batch = _keyspace.StateMachine.BeginApply();
        for (var i = 0; i < entries.Length; i++)
        {
            batch.Apply((ulong)i + 2, entries[i]);
        }

        batch.Commit();
    }

    private ulong Register() =>
        _keyspace.Apply(new Command { SessionRegister = new SessionRegisterCommand() }).SessionId;

    private void Expire(ulong unusedSince) =>
        _keyspace.Apply(new Command { SessionExpire = new SessionExpireCommand { UnusedSince = unusedSince } });

    private List<(ulong Id, SessionRecord Record)> Sessions()
    {
        using var read = _keyspace.Store.BeginRead();
        return SessionReader.All(read);
    }

    private string ValueOf(string key) =>
        _keyspace.Everything().KeyValues.Where(k => System.Text.Encoding.UTF8.GetString(k.Key.Span) == key)
            .Select(k => System.Text.Encoding.UTF8.GetString(k.Value.Span)).Single();

    private void AssertHash()
    {
        using var read = _keyspace.Store.BeginRead();
        Assert.Equal(KeyspaceReader.ComputeHash(read), KeyspaceReader.Hash(read));
    }
}
