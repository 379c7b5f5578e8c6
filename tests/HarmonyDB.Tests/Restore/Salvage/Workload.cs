using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;
using HarmonyDB.Tests.Keyspace;
using Xunit;
using Action = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>Seeded commands that fill every tree. Many depend on the state, as those of real clients do.</summary>
internal sealed class Workload(int seed, Store store, Func<Command, CommandResult> apply)
{
    private readonly Random _random = new(seed);
    private readonly CommandGenerator _generator = new(seed);
    private ulong _session;
    private ulong _sequence;
    private long _revision;
    private Command? _retried;

    public static RuleEntry Rule => new() { Name = "rule", Prefix = "ruled", Version = 1 };

    public static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    public static ByteString Event(long sequence, ReadOnlySpan<byte> data)
    {
        var encoded = new ArrayBufferWriter<byte>();
        EventCodec.Write(encoded, sequence);
        EventCodec.Write(encoded, 1000 + sequence);
        EventCodec.Write(encoded, sequence % 2 == 0 ? "\u0003tag"u8 : []);
        EventCodec.Write(encoded, data);
        return ByteString.CopyFrom(encoded.WrittenSpan);
    }

    public void BeforeCheckpoint()
    {
        _session = apply(new() { SessionRegister = new() }).SessionId;
        apply(new() { Alarm = new() { MemberId = 9, Kind = 1, IsOwn = true } });
        AddUsers();
        for (int lease = 100; lease < 104; lease++)
        {
            apply(new() { LeaseGrant = new() { Id = lease, TimeToLive = 5000 } });
        }

        apply(new() { Put = new() { Key = Text(new string('l', 2000)), Value = Bytes(7800) } });
        Mix(300);
        apply(new() { Compact = new() { Revision = _revision } });
        Mix(250);
        apply(new() { Put = new() { Key = Text("recent"), Value = Text(new string('r', 7800)) } });
        Stage(upload: 1);
        Take(upload: 1);

        // Each skip marks this projection.
        string checkpoint = $$"""{"definition":{"kind":"external","journal":""},"position":"{{long.MaxValue}}"}""";
        ByteString key = Text("/harmony/projections/state/p/1/checkpoint");
        apply(new() { Put = new() { Key = key, Value = Text(checkpoint) } });
        Skip("s1");

        // This one is behind, so the journal holds its deleted events.
        checkpoint = """{"definition":{"kind":"read-model","journal":"audit"}}""";
        key = Text("/harmony/projections/state/q/1/checkpoint");
        apply(new() { Put = new() { Key = key, Value = Text(checkpoint) } });
        for (int stream = 0; stream < 3; stream++)
        {
            apply(new() { Stream = new() { Journal = Text("audit"), Stream = Text($"s{stream}"), DeleteThrough = 9 } });
        }

        Stage(upload: 2);
        apply(new() { Commit = new() { RuleChange = new() { Next = Rule } } });

        // More than one entry can sweep, so that garbage remains.
        ByteString many = ByteString.CopyFrom([.. Enumerable.Range(1, 80).SelectMany(i => Event(i, []))]);
        apply(new() { Stream = new() { Stream = Text("gone"), Append = new() { First = 1, Last = 80 }, Data = many } });
        apply(new() { Stream = new() { Stream = Text("gone"), Purge = true } });
    }

    public void AfterCheckpoint()
    {
        apply(_retried!);
        Take(upload: 2);
        Skip("s2");
        var ruled = new StreamCommand { Stream = Text("ruled"), Append = new() { First = 1, Last = 1 } };
        apply(new() { Stream = new(ruled) { Data = Event(1, "without the rule"u8) } });
        apply(new()
        {
            Commit =
            new() { Rules = { Rule }, Appends = { new StreamCommand(ruled) { Data = Event(1, []) } } }
        });
        var past = new RangeCommand { Key = Text("k"), RangeEnd = Text("l"), Revision = _revision - 20 };
        OperationCommand[] reading = [new() { Range = past }, new() { Put = new() { Key = Text("after-read") } }];
        apply(new() { Txn = new() { Success = { reading } }, Session = NextRequest() });
        Mix(30);
        apply(new() { LeaseRevoke = new() { Id = 100 } });
        _session = apply(new() { SessionRegister = new() }).SessionId;
        Mix(30);
        apply(new() { Txn = Swap(Text("counter")) });
        apply(new() { Txn = Swap(Text("counter")) });
        var ada = new Caller { User = "ada", Revision = 1000 };
        _session = apply(new() { SessionRegister = new(), Caller = ada }).SessionId;
        apply(new() { Put = new() { Key = Text("last") }, Session = NextRequest(), Caller = ada });
    }

    private void AddUsers()
    {
        apply(new() { Auth = new() { Action = Action.RoleAdd, Role = "writer" } });
        KeyPermission keys =
            new() { Kind = KeyPermission.Types.Kind.ReadWrite, Key = Text("k/1"), RangeEnd = Text("m") };
        apply(new() { Auth = new() { Action = Action.RoleGrantPermission, Role = "writer", Permission = keys } });
        foreach (string user in Enumerable.Range(0, 20).Select(i => $"guest{i}").Prepend("ada").Append("root"))
        {
            string role = user == "root" ? user : "writer";
            apply(new() { Auth = new() { Action = Action.UserAdd, User = user, PasswordHash = Bytes(250) } });
            apply(new() { Auth = new() { Action = Action.UserGrantRole, User = user, Role = role } });
        }

        apply(new() { Auth = new() { Action = Action.Enable } });
    }

    private void Mix(int count)
    {
        for (int i = 0; i < count; i++)
        {
            Command command = _random.Next(20) switch
            {
                < 7 => new() { Put = Put(Key()) },
                < 10 => new() { Txn = Swap(Key()) },
                10 => new() { DeleteRange = new() { Key = Key() } },
                11 when _generator.Txn(_revision) is var txn && !DeletesRange(txn) => new() { Txn = txn },
                12 or 13 => new() { Commit = Commit() },
                _ => new() { Stream = StreamCommand() },
            };
            command.Caller = _random.Next(8) == 0 ? new() { User = "ada" } : null;
            command.Session = _random.Next(3) == 0 ? NextRequest() : null;
            _retried = command is { Put: not null, Session: not null } ? command : _retried;
            _revision = apply(command).Revision;
        }

        static bool DeletesRange(TxnCommand txn) => txn.Success.Concat(txn.Failure).Any(
            step => step.DeleteRange?.RangeEnd.Length > 0 || (step.Txn is { } inner && DeletesRange(inner)));
    }

    private SessionRequest NextRequest() => new() { Id = _session, Sequence = ++_sequence };

    private PutCommand Put(ByteString key) =>
        new() { Key = key, Value = Value(), Lease = _random.Next(8) == 0 ? _random.Next(100, 104) : 0 };

    // Writes a key and a distant one, if the first is as it was read.
    private TxnCommand Swap(ByteString key)
    {
        using ReadTransaction read = store.BeginRead();
        long revision = KeyspaceReader.TryGet(read, key.Span, out KeyRecord record) ? record.ModRevision : 0;
        OperationCommand[] writes = [new() { Put = Put(key) }, new() { Put = Put(Text($"l/{_random.Next(30)}")) }];
        var compare = new CompareCommand { Key = key, Target = CompareCommand.Types.Target.Mod, Number = revision };
        return new TxnCommand
        {
            Compares = { compare },
            Success = { writes },
        };
    }

    private StreamCommand StreamCommand()
    {
        var (journal, name) = (Text(_random.Next(3) == 0 ? "audit" : ""), Text($"s{_random.Next(9)}"));
        using ReadTransaction read = store.BeginRead();
        StreamState state = StreamPageReader
            .Read(read, new() { Of = StreamQuery.Types.Kind.Stream, Journal = journal, Name = name }).Streams[0];
        long next = state.Highest + 1;
        StreamCommand command = _random.Next(30) switch
        {
            0 => new() { DeleteThrough = next / 2 },
            1 => new() { SaveSnapshot = new() { Sequence = state.Highest, Timestamp = 5 }, Data = Bytes(1500) },
            < 4 => new() { SaveSnapshot = new() { Sequence = state.Highest, Timestamp = 5 }, Data = Value() },
            _ => new() { Append = new() { First = next, Last = next }, Data = Event(next, Value().Span) },
        };
        (command.Journal, command.Stream) = (journal, name);
        command.Expected = new() { Highest = state.Highest, Position = state.Position };
        return command;
    }

    // Its key, its guard and its append are far apart, so a loss of any one decides the others.
    private CommitCommand Commit()
    {
        bool isTag = _random.Next(3) == 0;
        var query = new StreamQuery
        {
            Of = isTag ? StreamQuery.Types.Kind.EventsWithTag : StreamQuery.Types.Kind.EventsOfStream,
            Name = Text(isTag ? "tag" : $"s{_random.Next(9)}"),
            WithGuard = true,
        };
        using ReadTransaction read = store.BeginRead();
        var commit = new CommitCommand { Txn = Swap(Key()), Guards = { StreamPageReader.Read(read, query).Guard } };
        commit.Guards[0].Position -= _random.Next(4) == 0 ? Math.Min(commit.Guards[0].Position, 20) : 0;
        commit.Appends.Add(new StreamCommand
        {
            Stream = Text($"c{_random.Next(9)}"),
            Append = new() { First = 1, Last = 1 },
            IsRelative = true,
            Data = Event(1, Value().Span),
        });
        return commit;
    }

    private void Skip(string stream)
    {
        using ReadTransaction read = store.BeginRead();
        var last = new StreamQuery { Name = Text(stream), Through = long.MaxValue, Limit = 1, Last = 1 };
        StoredEvent seen = StreamEncoding.Decode(StreamPageReader.Read(read, last).Data.Memory).Single();
        var change = new RepairedEvent { Position = seen.Position, Hash = EventRepairRules.HashOf(seen) };
        var command = new StreamCommand
        {
            Stream = last.Name,
            Repair = new() { Time = 1, Reason = "test", Snapshots = (int)RepairSnapshots.Keep },
            Data = new RepairBatch { Events = { change } }.ToByteString(),
        };
        Assert.Equal(StreamResult.Types.Outcome.Done, apply(new() { Stream = command }).Stream.Outcome);
    }

    private void Stage(long upload)
    {
        apply(new() { Stream = new() { Upload = upload, Stage = 0, Data = Bytes(3000) } });
        apply(new() { Stream = new() { Upload = upload, Stage = 1, Data = Bytes(500) } });
    }

    private void Take(long upload) => apply(new()
    {
        Stream = new()
        {
            Stream = Text($"large{upload}"),
            Upload = upload,
            UploadBytes = 3500,
            SaveSnapshot = new() { Sequence = 1 },
        },
    });

    private ByteString Key() => Text($"k/{_random.Next(200):d3}");

    private ByteString Value() => Bytes(_random.Next(25) == 0 ? 2000 : _random.Next(200));

    private ByteString Bytes(int count)
    {
        byte[] bytes = new byte[count];
        _random.NextBytes(bytes);
        return ByteString.CopyFrom(bytes);
    }
}
