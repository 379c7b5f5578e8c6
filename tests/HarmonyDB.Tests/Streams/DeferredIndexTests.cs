using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Streams;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>The streams' records and index lag behind the events, and no reader or member can tell.</summary>
public sealed class DeferredIndexTests
{
    private const int Streams = 40;

    [Fact]
    public void Appends_LeaveTheTreesAlone_UntilASpanIsFull()
    {
        using var fixture = new StreamFixture(ClusterVersion.V3);
        long sequence = 0;
        while (sequence < 2_000 || Deferral(fixture) is not { IsMerging: false, OpenWeight: < 800 })
        {
            Append(fixture, ++sequence);
        }

        (ulong, ulong) before = TreeHashes(fixture);
        for (int i = 0; i < 100; i++)
        {
            Append(fixture, ++sequence);
        }

        Assert.Equal(before, TreeHashes(fixture));
        using ReadTransaction read = fixture.Keyspace.Store.BeginRead();
        AssertWhole(read, fixture.Keyspace.StateMachine.DeferredIndex, sequence);
    }

    [Fact]
    public void AMerge_GoesInSlices_AndKeepsUp()
    {
        using var fixture = new StreamFixture(ClusterVersion.V3);
        for (long sequence = 1, indexed = 0; sequence <= 3_000; sequence++)
        {
            Append(fixture, sequence);
            using ReadTransaction read = fixture.Keyspace.Store.BeginRead();
            long count = new TreeView(read, StreamLayout.NameOf(StreamTree.Index)).CountRange([], []);
            Assert.InRange(count - indexed, 0, 2);
            Assert.InRange(sequence - count, 0, 16 + (sequence / 2));
            indexed = count;
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void ASnapshot_SeesItsOwnState_WhileLaterEntriesAppendMergeAndDelete()
    {
        using var fixture = new StreamFixture(ClusterVersion.V3);
        List<(ReadTransaction Read, long Events)> snapshots = [];
        for (long sequence = 1; sequence <= 600; sequence++)
        {
            Append(fixture, sequence);
            if (sequence % 23 == 0)
            {
                snapshots.Add((fixture.Keyspace.Store.BeginRead(), sequence));
                snapshots.ForEach(s => AssertWhole(s.Read, fixture.Keyspace.StateMachine.DeferredIndex, s.Events));
            }
        }

        for (int stream = 0; stream < Streams; stream++)
        {
            fixture.Apply(new StreamCommand { Stream = NameOf(stream), DeleteThrough = long.MaxValue });
        }

        fixture.Sweep();
        using (ReadTransaction newest = fixture.Keyspace.Store.BeginRead())
        {
            // A cache that was built after the sweep lacks events that the snapshots still have.
            var rebuilt = new DeferredIndex(newest);
            snapshots.ForEach(s => AssertWhole(s.Read, rebuilt, s.Events));
        }

        snapshots.ForEach(s => s.Read.Dispose());
    }

    [Fact]
    public void ABatchThatIsNotCommitted_LeavesNothingInMemory()
    {
        using var fixture = new StreamFixture(ClusterVersion.V3);
        using var other = new StreamFixture(ClusterVersion.V3);
        for (long sequence = 1; sequence <= 300; sequence++)
        {
            using (ApplyBatch batch = fixture.Keyspace.StateMachine.BeginApply())
            {
                ulong index = fixture.Keyspace.StateMachine.AppliedIndex;
                for (int i = 0; i < sequence % 30; i++)
                {
                    var entry = new CommandBatch { Commands = { new Command { Stream = AppendOf(1_000 + i) } } };
                    batch.Apply(++index, entry.ToByteArray());
                }
            }

            Append(fixture, sequence);
            Append(other, sequence);
        }

        using ReadTransaction read = fixture.Keyspace.Store.BeginRead();
        AssertWhole(read, fixture.Keyspace.StateMachine.DeferredIndex, 300);
        Assert.Equal(other.Keyspace.StateMachine.StateHash.Value, fixture.Keyspace.StateMachine.StateHash.Value);
    }

    // One counter numbers the events of all streams, so event n has position n and belongs to stream n % Streams.
    private static StreamCommand AppendOf(long sequence)
    {
        var range = new SequenceRange { First = sequence, Last = sequence };
        return new StreamCommand
        {
            Stream = NameOf(sequence % Streams),
            Append = range,
            Data = ByteString.CopyFrom(StreamEncoding.Encode([new StreamEvent(sequence, new byte[8])], range).Span),
        };
    }

    private static ByteString NameOf(long stream) => ByteString.CopyFromUtf8($"s{stream}");

    private static void Append(StreamFixture fixture, long sequence) =>
        Assert.Equal(StreamResult.Types.Outcome.Done, fixture.Apply(AppendOf(sequence)).Outcome);

    private static void AssertWhole(ReadTransaction read, DeferredIndex cache, long events)
    {
        for (int stream = 0; stream < Streams; stream++)
        {
            long[] expected =
                [.. Enumerable.Range(1, (int)events).Where(n => n % Streams == stream).Select(n => (long)n)];
            var query = new StreamQuery
            {
                Of = StreamQuery.Types.Kind.EventsOfStream,
                Name = NameOf(stream),
                Through = long.MaxValue,
                Limit = long.MaxValue,
            };
            StreamPage page = StreamPageReader.Read(read, query, cache);
            Assert.Equal(expected, StreamEncoding.Decode(page.Data.Memory).Select(e => e.SequenceNumber));

            query.Of = StreamQuery.Types.Kind.Stream;
            StreamState state = StreamPageReader.Read(read, query, cache).Streams[0];
            Assert.Equal((expected.LastOrDefault(), expected.LastOrDefault()), (state.Highest, state.Position));
        }
    }

    private static Deferral? Deferral(StreamFixture fixture)
    {
        using ReadTransaction read = fixture.Keyspace.Store.BeginRead();
        new TreeView(read, StreamLayout.NameOf(StreamTree.Journals)).TryGet([0], out ReadOnlySpan<byte> stored);
        return JournalRecord.Read(stored).Deferral;
    }

    private static (ulong Records, ulong Index) TreeHashes(StreamFixture fixture)
    {
        using ReadTransaction read = fixture.Keyspace.Store.BeginRead();
        (StateHash records, StateHash index) = (default, default);
        records.AddTree(read, StreamLayout.NameOf(StreamTree.Streams), 0);
        index.AddTree(read, StreamLayout.NameOf(StreamTree.Index), 0);
        return (records.Value, index.Value);
    }
}
