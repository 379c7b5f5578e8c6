using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class PlainCommandsTests : IDisposable
{
    private const int Seed = 1;

    private static readonly Dictionary<string, Command> OtherCommands = new()
    {
        ["a lease"] = Put(p => p.Lease = 1),
        ["the previous value wanted"] = Put(p => p.PreviousKeyValue = true),
        ["the value kept"] = Put(p => p.IgnoreValue = true),
        ["the lease kept"] = Put(p => p.IgnoreLease = true),
        ["no key"] = Put(p => p.Key = ByteString.Empty),
        ["no value"] = Put(p => p.Value = ByteString.Empty),
        ["a key that is too long"] = Put(p => p.Key = ByteString.CopyFrom(new byte[ClusterVersion.MaxV1KeyBytes + 1])),
        ["a session without an id"] = OfSession(0, 1, 0),
        ["a request without a sequence"] = OfSession(1, 0, 0),
        ["a request that was answered already"] = OfSession(1, 5, 5),
        ["a sequence beyond 63 bits"] = OfSession(1, ulong.MaxValue, 0),
        ["a delete"] = new Command { DeleteRange = new DeleteRangeCommand { Key = ByteString.CopyFromUtf8("k") } },
        ["nothing"] = new Command(),
    };

    private readonly KeyspaceFixture _decoded = new();
    private readonly KeyspaceFixture _plain = new();

    public static TheoryData<string> Others => [.. OtherCommands.Keys];

    public void Dispose()
    {
        _decoded.Dispose();
        _plain.Dispose();
    }

    [Theory]
    [MemberData(nameof(Others))]
    public void Entry_WithAnythingElse_IsNotTaken(string what)
    {
        Command other = OtherCommands[what];
        Assert.True(
            PlainCommands.Count(new CommandBatch { Commands = { other, Put(_ => { }) } }.ToByteArray()) == 0, what);
        Assert.True(
            PlainCommands.Count(new CommandBatch { Commands = { Put(_ => { }), other } }.ToByteArray()) == 0, what);
    }

    [Fact]
    public void Entry_CutAnywhere_OrWithAFieldTooMany_IsNotTaken()
    {
        byte[] entry = new CommandBatch { Commands = { Put(p => p.Value = ByteString.CopyFrom(new byte[200])) } }
            .ToByteArray();
        Assert.Equal(1, PlainCommands.Count(entry));
        Assert.All(
            Enumerable.Range(0, entry.Length), length => Assert.Equal(0, PlainCommands.Count(entry.AsSpan(0, length))));
        Assert.Equal(0, PlainCommands.Count([.. entry, 0x78, 1]));
    }

    [Fact]
    public void Entry_OfPuts_DoesAsWhenItIsDecoded()
    {
        var random = new Random(Seed);
        for (int entry = 0; entry < 200; entry++)
        {
            var plain = new CommandBatch();
            for (int i = random.Next(1, 20); i > 0; i--)
            {
                byte[] value = new byte[random.Next(1, entry % 50 == 0 ? 100_000 : 600)];
                random.NextBytes(value);
                plain.Commands.Add(Put(p =>
                    (p.Key, p.Value) = (ByteString.CopyFromUtf8($"{random.Next(100)}"), ByteString.CopyFrom(value))));
            }

            // A put that requests the previous value skips the fast path, and makes the same change.
            CommandBatch decoded = plain.Clone();
            decoded.Commands[0].Put.PreviousKeyValue = true;
            Assert.Equal(plain.Commands.Count, PlainCommands.Count(plain.ToByteArray()));
            Assert.Equal(
                _decoded.Apply([decoded]).Select(r => r.Revision), _plain.Apply([plain]).Select(r => r.Revision));
            Assert.True(
                _decoded.StateMachine.State == _plain.StateMachine.State,
                $"Entry {entry} of seed {Seed} led to another state.");
        }
    }

    [Theory]
    [InlineData(1UL, 1UL, 0UL)]
    [InlineData(128UL, 16_384UL, 127UL)]
    [InlineData(long.MaxValue, 1UL << 40, (1UL << 40) - 1)]
    public void Put_OfASession_IsTaken_ButNotCutAnywhere(ulong id, ulong sequence, ulong answeredThrough)
    {
        byte[] entry = new CommandBatch { Commands = { OfSession(id, sequence, answeredThrough) } }.ToByteArray();
        ReadOnlySpan<byte> rest = entry;

        Assert.True(PlainCommands.TryTake(ref rest, out PlainCommand put));
        Assert.Equal(new SessionSequence(id, sequence, answeredThrough), put.Session);
        Assert.All(
            Enumerable.Range(0, entry.Length), length => Assert.Equal(0, PlainCommands.Count(entry.AsSpan(0, length))));
    }

    [Theory]
    [InlineData(1, new byte[] { 0x08, 1, 0x10, 2 })]
    [InlineData(0, new byte[] { 0x08, 0x81, 0, 0x10, 2 })]
    [InlineData(0, new byte[] { 0x08, 1, 0x10, 2, 0x18, 0 })]
    [InlineData(0, new byte[] { 0x08, 1, 0x10, 2, 0x20, 1 })]
    [InlineData(0, new byte[] { 0x08, 1, 0x10, 0x82 })]
    public void Session_EncodedAsProtobufWouldNot_IsNotTaken(int count, byte[] session)
    {
        byte[] command = [.. Put(_ => { }).ToByteArray(), 0x42, (byte)session.Length, .. session];
        Assert.Equal(count, PlainCommands.Count([0x0A, (byte)command.Length, .. command]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void R54_Entry_OfPutsThatSessionsRepeat_DoesAsWhenItIsDecoded(bool areAnswersAwaited)
    {
        var random = new Random(Seed);
        var register = new Command { SessionRegister = new SessionRegisterCommand() };
        ulong[] sessions = [_plain.Apply(register).SessionId, _plain.Apply(register).SessionId, 12_345];
        _decoded.Apply(register);
        _decoded.Apply(register);
        var seen = new HashSet<CommandRefusal>();
        for (ulong newest = 20; newest < 1_000; newest += 5)
        {
            // New, repeated, overtaken and forgotten requests, and those of a session that is not there.
            var plain = new CommandBatch();
            for (int i = random.Next(1, 12); i > 0; i--)
            {
                ulong sequence = newest - (ulong)random.Next(12);
                plain.Commands.Add(OfSession(sessions[random.Next(sessions.Length)], sequence, sequence - 8));
            }

            // To delete what is not there changes nothing, and is no plain put.
            var decoded = new CommandBatch { Commands = { plain.Commands, OtherCommands["a delete"] } };
            Assert.Equal(plain.Commands.Count, PlainCommands.Count(plain.ToByteArray()));
            List<CommandResult> expected = _decoded.Apply([decoded])[..^1];
            using ApplyBatch batch = _plain.StateMachine.BeginApply();
            batch.AreResultsAwaited = areAnswersAwaited;
            Assert.Equal(
                areAnswersAwaited ? expected : [],
                batch.Apply(_plain.StateMachine.AppliedIndex + 1, plain.ToByteArray()));
            batch.Commit();
            Assert.True(
                _decoded.StateMachine.State == _plain.StateMachine.State,
                $"Requests up to {newest} of seed {Seed} led to another state.");
            seen.UnionWith(expected.Select(result => result.Refusal));
        }

        Assert.Equal([CommandRefusal.NotRefused, CommandRefusal.SessionExpired], seen.Order());
    }

    private static Command OfSession(ulong id, ulong sequence, ulong answeredThrough) => new(Put(_ => { }))
    {
        Session = new SessionRequest { Id = id, Sequence = sequence, AnsweredThrough = answeredThrough },
    };

    private static Command Put(Action<PutCommand> change)
    {
        var put = new PutCommand { Key = ByteString.CopyFromUtf8("key"), Value = ByteString.CopyFromUtf8("value") };
        change(put);
        return new Command { Put = put };
    }
}
