using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using Xunit;
using static HarmonyDB.Messages.StreamQuery.Types;
using static HarmonyDB.Messages.StreamResult.Types;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>A network client can put any value into any field of a stream command or query.</summary>
public sealed class RawStreamRequestTests : IDisposable
{
    private static readonly ByteString Secret = ByteString.CopyFromUtf8("secret");
    private static readonly ByteString Foreign = ByteString.CopyFromUtf8("j\u0001\u0002");
    private static readonly byte[][] Journals = [[], [(byte)'j'], [(byte)'j', 1], [0xFF], new byte[64], new byte[65]];

    private static readonly byte[][] Names =
        [[], [1], [1], [2], [2], [0xFF], [0xFF, 1, 9], [0x80, 0], new byte[1024], new byte[1025]];

    private static readonly long[] Extremes =
        [-1, -2, 255, 1 << 30, int.MaxValue, 1L << 32, 1L << 62, long.MaxValue - 1, long.MaxValue, long.MinValue];

    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [Trait("Speed", "Slow")]
    public void RandomFields_NeverThrow_AndNeverReachAnotherJournal(int seed)
    {
        var random = new Random(seed);
        _keyspace.RaiseClusterVersion();
        Apply(new() { Journal = Foreign, Upload = 1, Stage = 0, Data = Secret });
        Apply(new() { Journal = Foreign, Stream = Secret, SaveSnapshot = new(), Data = Secret });
        StreamPage[] before = ReadOtherJournal();
        Assert.Contains(before, HasSecret);

        HashSet<Outcome> outcomes = [];
        HashSet<Kind> kindsWithData = [];
        for (int step = 1; step <= 6000; step++)
        {
            if (NextCommand(random) is var command && StreamLayout.Problem(command) is null)
            {
                outcomes.Add(Apply(command).Outcome);
            }

            StreamQuery query = NextQuery(random);
            for (int pages = 0; StreamLayout.Problem(query) is null; pages++)
            {
                StreamPage page = Read(query);
                Assert.False(HasSecret(page) || pages > 100, $"step {step}: {query}");
                kindsWithData.UnionWith(page.Data.IsEmpty ? [] : [query.Of]);
                if (page.IsLast || (page.IsCaughtUp && query.Follows))
                {
                    break;
                }

                query = query.Continue(page);
            }

            if (step % 1000 == 0)
            {
                _keyspace.Reopen();
            }
        }

        Assert.Equal([Outcome.Done, Outcome.Conflict, Outcome.UploadLost, Outcome.Malformed], outcomes.Order());
        Assert.Equal([Kind.EventsOfStream, Kind.EventsWithTag, Kind.AllEvents, Kind.Chunks], kindsWithData.Order());
        Assert.Equal(before, ReadOtherJournal());
        using ReadTransaction read = _keyspace.Store.BeginRead();
        Assert.Equal(KeyspaceReader.ComputeHash(read).Value, KeyspaceReader.Hash(read).Value);
    }

    private static bool HasSecret(StreamPage page) => page.ToByteArray().AsSpan().IndexOf(Secret.Span) >= 0;

    private static ByteString Any(Random random, byte[][] names) =>
        ByteString.CopyFrom(names[random.Next(names.Length)]);

    private static long Number(Random random) =>
        random.Next(3) == 0 ? Extremes[random.Next(Extremes.Length)] : random.Next(6);

    private static long Mostly(Random random, long valid) => random.Next(8) == 0 ? Number(random) : valid;

    private static StreamQuery NextQuery(Random random)
    {
        var query = new StreamQuery
        {
            Of = (Kind)random.Next(-1, 9),
            Journal = Any(random, Journals),
            Name = Any(random, Names),
            After = random.Next(2) == 0 ? -1 : Number(random),
            Through = Mostly(random, long.MaxValue),
            Limit = Number(random),
            MinTimestamp = Mostly(random, 0),
            MaxTimestamp = Number(random),
            Upload = Number(random),
            Follows = random.Next(2) == 0,
            WithData = random.Next(2) == 0,
            ReportsMissed = random.Next(2) == 0,
        };
        return random.Next(3) == 0 ? new StreamQuery(query) { Last = Number(random) } : query;
    }

    // Three events, with their positions if they are for an import. One byte may be wrong.
    private static ByteString Events(Random random, long first, long? after)
    {
        var output = new ArrayBufferWriter<byte>();
        for (int i = 0; i < 3; i++)
        {
            if (after is { } position)
            {
                EventCodec.Write(output, Mostly(random, position + 1 + i));
                EventCodec.Write(output, Any(random, Names).Span);
            }

            EventCodec.Write(output, Mostly(random, first + i));
            EventCodec.Write(output, Number(random));
            EventCodec.Write(output, [1, 1, 1, (byte)random.Next(3)]);
            EventCodec.Write(output, Any(random, Names).Span);
        }

        byte[] bytes = output.WrittenSpan.ToArray();
        bytes[random.Next(20)] ^= (byte)Mostly(random, 0);
        return random.Next(8) == 0 ? Any(random, Names) : ByteString.CopyFrom(bytes);
    }

    private StreamCommand NextCommand(Random random)
    {
        var common = new StreamCommand
        {
            Journal = Any(random, Journals),
            Stream = Any(random, Names),
            Upload = Mostly(random, 0),
            Data = Any(random, Names),
            Expected = random.Next(8) == 0 ? new() { Highest = Number(random), Position = Number(random) } : null,
        };
        common.UploadBytes = Mostly(random, common.Upload == 0 ? 0 : 1);
        var statistics = new StreamQuery { Of = Kind.Statistics, Journal = common.Journal };
        long after = Mostly(random, StreamLayout.Problem(statistics) is null ? Read(statistics).Journal.Position : 0);
        long first = Mostly(random, 10 * (long)_keyspace.StateMachine.AppliedIndex);
        return random.Next(14) switch
        {
            0 => new(common) { DeleteThrough = Number(random) },
            1 => new(common) { Purge = random.Next(2) == 0 },
            2 => new(common) { SaveSnapshot = new() { Sequence = Number(random), Timestamp = Number(random) } },
            3 => new(common)
            {
                DeleteSnapshots =
                    new() { MinSequence = Number(random), MaxSequence = Number(random), MaxTimestamp = Number(random) },
            },
            4 or 5 or 6 => new(common) { Stage = Mostly(random, 0), Upload = Number(random) },
            7 or 8 => new(common)
            {
                Import = new() { After = after, Through = Mostly(random, after + 3), ReservedThrough = Number(random) },
                Data = Events(random, first, after),
            },
            _ => new(common)
            {
                Append = new() { First = first, Last = Mostly(random, first + 2) },
                Data = Events(random, first, null),
            },
        };
    }

    private StreamResult Apply(StreamCommand command) => _keyspace.Apply(new Command { Stream = command }).Stream;

    private StreamPage[] ReadOtherJournal() =>
    [
        .. from of in Enum.GetValues<Kind>()
           select Read(
               new() { Of = of, Journal = Foreign, Name = Secret, Upload = 1, After = -1, Through = 9, Limit = 9 }),
    ];

    private StreamPage Read(StreamQuery query)
    {
        using ReadTransaction read = _keyspace.Store.BeginRead();
        return StreamPageReader.Read(read, query, _keyspace.StateMachine.DeferredIndex);
    }
}
