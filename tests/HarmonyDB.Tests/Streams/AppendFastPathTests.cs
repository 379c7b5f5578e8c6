using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Streams;
using HarmonyDB.Tests.Keyspace;
using Xunit;
using static HarmonyDB.Messages.StreamResult.Types;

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
        for (int i = 0; i < 600; i++)
        {
            CommandBatch entry = commands.NextEntry();

            // A caller rules out the fast path, and changes nothing while auth is off.
            CommandBatch withCaller = entry.Clone();
            withCaller.Commands[0].Caller = new Caller();
            Assert.Equal(0, AppendFastPath.Count(withCaller.ToByteArray()));
            List<CommandResult> expected = decoded.Apply([withCaller]);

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
            }
        }

        Assert.Equal([null, Outcome.Done, Outcome.Conflict, Outcome.Malformed], outcomes.Order());
    }

    [Fact]
    public void Entry_WithAChangedByte_IsTakenOnlyAsTheDecoderReadsIt()
    {
        var commands = new RandomCommands(seed: 1, session: 300);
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

    private static ulong Register(KeyspaceFixture keyspace)
    {
        keyspace.RaiseClusterVersion();
        return keyspace.Apply(new Command { SessionRegister = new() }).SessionId;
    }

    // Mostly appends that continue their streams, and everything else that changes a stream's record.
    private sealed class RandomCommands(int seed, ulong session)
    {
        private readonly Random _random = new(seed);
        private readonly Dictionary<(ByteString, ByteString), StreamResult> _streams = [];
        private readonly Dictionary<ByteString, long> _positions = [];
        private ulong _sequence = 10;

        public CommandBatch NextEntry() =>
            new() { Commands = { Enumerable.Range(0, _random.Next(1, 5)).Select(_ => Next()) } };

        public void Learn(CommandBatch entry, List<CommandResult> results)
        {
            foreach ((Command command, CommandResult result) in entry.Commands.Zip(results))
            {
                _streams[(command.Stream.Journal, command.Stream.Stream)] = result.Stream ?? new();
                _positions[command.Stream.Journal] = result.Stream?.Position ?? 0;
            }
        }

        // Some requests are repeats, and some of those have expired.
        private Command Next()
        {
            ulong sequence = _random.Next(15) == 0 ? _sequence - (ulong)_random.Next(8) : ++_sequence;
            return new Command
            {
                Session = new() { Id = session, Sequence = sequence, AnsweredThrough = sequence - 3 },
                Stream = NextAction(),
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
