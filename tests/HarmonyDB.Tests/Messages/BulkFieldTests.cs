using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Messages;

public sealed class BulkFieldTests
{
    [Fact]
    public void Decode_LargeEvents_AreSlicesOfTheEntry()
    {
        CommandBatch batch = BatchOf(new Random(1));
        byte[] entry = batch.ToByteArray();

        CommandBatch decoded = CommandBatchDecoder.Decode(1, entry);

        Assert.Equal(batch, decoded);
        Assert.True(decoded.Commands[0].Stream.Data.Span.Overlaps(entry));
    }

    [Fact]
    public void Parse_EntriesOfAFrame_AreSlicesOfIt()
    {
        var entry = new EntryMessage { Index = 7, Payload = BatchOf(new Random(1)).ToByteString() };
        var frame = new PeerFrameMessage { AppendEntries = new() { Entries = { entry, new EntryMessage(), entry } } };
        byte[] bytes = frame.ToByteArray();

        PeerFrameMessage parsed = BulkFields.EntryPayloads.Parse(bytes, PeerFrameMessage.Parser.ParseFrom);

        Assert.Equal(frame, parsed);
        Assert.True(parsed.AppendEntries.Entries[2].Payload.Span.Overlaps(bytes));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Parse_ChangedBytes_HasTheResultOfThePlainParser()
    {
        var random = new Random(2);
        HashSet<bool> failures = [];
        for (int round = 0; round < 5_000; round++)
        {
            byte[] bytes = BatchOf(random).ToByteArray();
            for (int changes = random.Next(4); changes > 0; changes--)
            {
                // The structure is at both ends.
                bytes[new Index(random.Next(1, 40), fromEnd: random.Next(2) == 0)] = (byte)random.Next(256);
            }

            CommandBatch? expected = OrNull(() => Parse(bytes));
            Assert.Equal(expected, OrNull(() => BulkFields.StreamData.Parse(bytes, Parse)));
            failures.Add(expected is null);
        }

        Assert.Equal(2, failures.Count);
    }

    private static CommandBatch Parse(ReadOnlySpan<byte> bytes) => WireParser.Parse(CommandBatch.Parser, bytes);

    private static CommandBatch? OrNull(Func<CommandBatch> parse)
    {
        try
        {
            return parse();
        }
        catch (MalformedMessageException)
        {
            return null;
        }
    }

    private static CommandBatch BatchOf(Random random)
    {
        var put = new Command { Put = new() { Key = Bytes(3), Value = Bytes(3) } };
        return new() { Commands = { Append(random.Next(5_000, 20_000)), put, Append(random.Next(3)) } };

        Command Append(int bytes) =>
            new() { Stream = new() { Stream = Bytes(2), Append = new() { First = 1, Last = 1 }, Data = Bytes(bytes) } };

        ByteString Bytes(int count) => ByteString.CopyFrom([.. Enumerable.Repeat((byte)random.Next(256), count)]);
    }
}
