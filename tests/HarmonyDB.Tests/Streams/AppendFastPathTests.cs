using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Streams;
using HarmonyDB.Tests.Keyspace;
using Xunit;
using static HarmonyDB.Messages.StreamResult.Types;
using AuthAction = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Tests.Streams;

public sealed class AppendFastPathTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Entries_InPlace_HaveTheResultsAndTheStateOfDecodedOnes(int seed)
    {
        using var inPlace = new KeyspaceFixture();
        using var decoded = new KeyspaceFixture();
        var commands = new RandomCommands(seed, Register(inPlace));
        Register(decoded);
        HashSet<Outcome?> outcomes = [];
        HashSet<CommandRefusal> ofClients = [];
        for (int i = 0; i < 600; i++)
        {
            if (i == 300)
            {
                Array.ForEach([inPlace, decoded], EnableAuth);
            }

            CommandBatch entry = commands.NextEntry();

            // A class rules out the fast path, and changes nothing.
            CommandBatch withClass = entry.Clone();
            withClass.Commands[0].WorkClass = 1;
            Assert.Equal(0, AppendFastPath.Count(withClass.ToByteArray()));
            List<CommandResult> expected = decoded.Apply([withClass]);

            if (i % 50 == 0)
            {
                using ApplyBatch rolledBack = inPlace.StateMachine.BeginApply();
                rolledBack.Apply(inPlace.StateMachine.AppliedIndex + 1, entry.ToByteArray());
            }

            using ApplyBatch batch = inPlace.StateMachine.BeginApply();
            batch.AreResultsAwaited = i % 4 != 0;
            var results = batch.Apply(inPlace.StateMachine.AppliedIndex + 1, entry.ToByteArray());
            batch.Commit();

            Assert.True(i % 4 == 0 || expected.SequenceEqual(results), $"Entry {i} has other results.");
            Assert.Equal(decoded.StateMachine.State, inPlace.StateMachine.State);
            commands.Learn(entry, expected);
            if (AppendFastPath.Count(entry.ToByteArray()) > 0)
            {
                outcomes.UnionWith(expected.Select(result => result.Stream?.Outcome));
                ofClients.UnionWith(
                    expected.Where((_, at) => entry.Commands[at] is { Caller.User: "ada", Session.Id: > long.MaxValue })
                        .Select(result => result.Refusal));
            }
        }

        Assert.Equal([null, Outcome.Done, Outcome.Conflict, Outcome.Malformed], outcomes.Order());
        Assert.Equal(
            [CommandRefusal.NotRefused, CommandRefusal.SessionExpired, CommandRefusal.AuthRefused], ofClients.Order());
    }

    [Fact]
    public void Entry_WithAChangedByte_IsTakenOnlyAsTheDecoderReadsIt()
    {
        var commands = new RandomCommands(seed: 1, sessions: [300, SessionRules.ClientBit | 300]);
        var random = new Random(1);
        int taken = 0;
        for (int i = 0; i < 20_000; i++)
        {
            byte[] entry = commands.NextEntry().ToByteArray();
            entry[random.Next(entry.Length)] = (byte)random.Next(i % 2 == 0 ? 4 : 256);
            ReadOnlySpan<byte> rest = entry;
            foreach (Command command in
                AppendFastPath.Count(entry) > 0 ? CommandBatchDecoder.Decode(1, entry, ClusterVersion.V3).Commands : [])
            {
                Assert.True(AppendFastPath.TryTake(ref rest, out PlainAppend append));
                Assert.Equal(SessionSequence.Of(command.Session), append.Session);
                Assert.Equal(command.Stream, ToCommand(append));
                Assert.Equal(command.Caller, ToMessage(append.Caller));
                taken++;
            }
        }

        Assert.InRange(taken, 1000, int.MaxValue);
    }

    private static StreamCommand ToCommand(PlainAppend append) => new()
    {
        Journal = ByteString.CopyFrom(append.Journal),
        Stream = ByteString.CopyFrom(append.Stream),
        Append = new SequenceRange { First = append.First, Last = append.Last },
        Data = ByteString.CopyFrom(append.Events),
        Expected = append.Expected switch
        {
            { Position: { } position } known => new() { Highest = known.HighestSequenceNumber, Position = position },
            { } known => new() { Highest = known.HighestSequenceNumber },
            null => null,
        },
    };

    private static Caller? ToMessage(PlainCaller caller) => caller.IsPresent
        ? new() { User = System.Text.Encoding.UTF8.GetString(caller.User), Revision = caller.Revision }
        : null;

    // Ada may write one journal, and read the other.
    private static void EnableAuth(KeyspaceFixture keyspace)
    {
        KeyPermission write = new() { Kind = KeyPermission.Types.Kind.Write, Key = ByteString.CopyFromUtf8("other") };
        AuthCommand[] changes =
        [
            new() { Action = AuthAction.UserAdd, User = "root" },
            new() { Action = AuthAction.UserGrantRole, User = "root", Role = "root" },
            new() { Action = AuthAction.RoleAdd, Role = "app" },
            new() { Action = AuthAction.RoleGrantJournal, Role = "app", Permission = write },
            new() { Action = AuthAction.RoleGrantJournal, Role = "app", Permission = new() },
            new() { Action = AuthAction.UserAdd, User = "ada" },
            new() { Action = AuthAction.UserGrantRole, User = "ada", Role = "app" },
            new() { Action = AuthAction.Enable },
        ];
        Assert.All(changes, change => Assert.Equal(default, keyspace.Apply(new Command { Auth = change }).Refusal));
    }

    private static ulong[] Register(KeyspaceFixture keyspace)
    {
        keyspace.RaiseClusterVersion();
        return
        [
            keyspace.Apply(new Command { SessionRegister = new() }).SessionId,
            keyspace.Apply(new Command { SessionRegister = new(), Caller = new() { User = "ada" } }).SessionId,
        ];
    }

    // Mostly appends that continue their streams, and everything else that changes a stream's record.
    private sealed class RandomCommands(int seed, ulong[] sessions)
    {
        private readonly Random _random = new(seed);
        private readonly Dictionary<(ByteString, ByteString), StreamResult> _streams = [];
        private readonly Dictionary<ByteString, long> _positions = [];
        private ulong _sequence = 10;

        public CommandBatch NextEntry() =>
            new() { Commands = { Enumerable.Range(0, _random.Next(1, 5)).Select(_ => Next()) } };

        public void Learn(CommandBatch entry, List<CommandResult> results)
        {
            foreach ((Command command, CommandResult result) in
                entry.Commands.Zip(results).Where(done => done.Second.Stream is not null))
            {
                _streams[(command.Stream.Journal, command.Stream.Stream)] = result.Stream;
                _positions[command.Stream.Journal] = result.Stream.Position;
            }
        }

        // Some requests are repeats, and some of those have expired.
        private Command Next()
        {
            ulong sequence = _random.Next(15) == 0 ? _sequence - (ulong)_random.Next(8) : ++_sequence;
            return new Command
            {
                Session = new() { Id = sessions[_random.Next(2)], Sequence = sequence, AnsweredThrough = sequence - 3 },
                Stream = NextAction(),
                Caller = _random.Next(10) switch
                {
                    0 => new(),
                    1 => new() { User = "root" },
                    2 => new() { User = "zoë" },
                    3 => new() { User = "ada", Revision = 1 },
                    < 8 => new() { User = "ada", Revision = 200 },
                    _ => null,
                },
            };
        }

        private StreamCommand NextAction()
        {
            string name = $"s{_random.Next(5)}";
            var command = new StreamCommand
            {
                Journal = ByteString.CopyFromUtf8(_random.Next(2) == 0 ? "" : "other"),
                Stream = ByteString.CopyFromUtf8(name),
            };
            StreamResult last = _streams.GetValueOrDefault((command.Journal, command.Stream)) ?? new();
            long next = last.Highest + 1;
            switch (_random.Next(30))
            {
                case 0:
                    return new(command) { Purge = true };
                case 1:
                    return new(command) { DeleteThrough = last.Highest };
                case 2:
                    return new(command) { SaveSnapshot = new() { Sequence = last.Highest } };
                case 3:
                    long after = _positions.GetValueOrDefault(command.Journal);
                    var positions = new PositionRange { After = after, Through = after + 2 };
                    var page = StreamEncoding.Encode([new(name, after + 1, next, 0, [], new byte[3])], positions);
                    return new(command) { Stream = ByteString.Empty, Import = positions, Data = Bytes(page) };
            }

            command.Append = new SequenceRange { First = next, Last = next + _random.Next(2) };
            var only = new StreamEvent(next, new byte[_random.Next(20)]) { Tags = next % 3 == 0 ? ["tag"] : [] };
            command.Data = Bytes(StreamEncoding.Encode([only], command.Append)[..^(_random.Next(25) == 0 ? 1 : 0)]);
            command.Expected = _random.Next(3) switch
            {
                0 => null,
                1 => new() { Highest = last.Highest },
                _ => new() { Highest = last.Highest, Position = last.Position },
            };
            return command;
        }

        private static ByteString Bytes(ReadOnlyMemory<byte> bytes) => ByteString.CopyFrom(bytes.Span);
    }
}
