using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class HistoryTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Fact]
    public void Range_AtARevision_HasTheKeysOfThen()
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("a", "2");
        _keyspace.Put("b", "3");
        _keyspace.Delete("a"u8.ToArray());
        _keyspace.Put("a", "4");

        string[] expected = ["", "a=1", "a=2", "a=2 b=3", "b=3", "a=4 b=3"];
        Assert.Equal(expected, Enumerable.Range(1, 6).Select(r => At(r)));
        Assert.Equal("a=4 b=3", At(0));
        Assert.Equal(2, _keyspace.Range(new RangeRequest("a"u8.ToArray()) { Revision = 4 }).KeyValues[0].Version);
        Assert.Equal(6, _keyspace.Range(new RangeRequest("a"u8.ToArray()) { Revision = 4 }).Header.Revision);
    }

    [Fact]
    public void Range_BeforeTheCompactionOrInTheFuture_IsRefused()
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("a", "2");
        _keyspace.Put("a", "3");
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Compact(3).Refusal);
        Assert.Equal(3, Assert.Throws<CompactedRevisionException>(() => At(2)).OldestRevision);
        Assert.Equal(4, Assert.Throws<FutureRevisionException>(() => At(5)).NewestRevision);
        Assert.Equal("a=2", At(3));
        Assert.Equal("a=3", At(4));
    }

    [Fact]
    public void Compact_PastOrFutureRevision_IsRefusedAndChangesNothing()
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("a", "2");
        Assert.Equal(
            (CommandRefusal.FutureRevision, 3L), (_keyspace.Compact(4).Refusal, _keyspace.Compact(4).Revision));
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Compact(2).Refusal);
        var again = _keyspace.Compact(2);
        Assert.Equal((CommandRefusal.Compacted, 2L, 3L), (again.Refusal, again.CompactedRevision, again.Revision));
        Assert.Equal(2, _keyspace.StateMachine.State.CompactedRevision);
    }

    [Fact]
    public void Range_WithoutCount_ReadsNoFurtherThanTheLimit()
    {
        for (var i = 0; i < 10; i++)
        {
            _keyspace.Put($"k{i}", "");
        }

        var all = new RangeRequest("k"u8.ToArray(), "l"u8.ToArray()) { WithoutCount = true };
        foreach (var (revision, keys) in new[] { (0L, 10), (10L, 9) })
        {
            var page = _keyspace.Range(all with { Limit = 4, Revision = revision });
            Assert.Equal((4, true, 4L), (page.KeyValues.Count, page.More, page.Count));
            var whole = _keyspace.Range(all with { Limit = keys, Revision = revision });
            Assert.Equal((keys, false, (long)keys), (whole.KeyValues.Count, whole.More, whole.Count));
        }
    }

    [Fact]
    public void S3_Compact_RevisionThatTheSameEntryMakes_IsStillToCome()
    {
        _keyspace.Put("a", "1");
        var put = new Command { Put = new PutCommand { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") } };
        var results = _keyspace.Apply(
        [
            new CommandBatch
            {
                Commands =
                {
                    put,
                    new Command { Compact = new CompactCommand { Revision = 3 } },
                    new Command { Compact = new CompactCommand { Revision = 2 } },
                },
            },
        ]);
        Assert.Equal(
            [CommandRefusal.NotRefused, CommandRefusal.FutureRevision, CommandRefusal.NotRefused],
            results.Select(r => r.Refusal));
    }

    [Fact]
    public void Compact_ManyVersions_TakesManyEntriesAndLeavesWhatCanBeRead()
    {
        for (var i = 0; i < 6000; i += 1000)
        {
            var batch = new CommandBatch();
            batch.Commands.AddRange(Enumerable.Range(i, 1000).Select(j => PutCommand($"k{j % 50}", $"{j}")));
            _keyspace.Apply([batch]);
        }

        var result = _keyspace.Compact(6001);
        Assert.True(result.SweepUnfinished);
        var steps = 1;
        while (_keyspace.Sweep().SweepUnfinished)
        {
            steps++;
        }

        Assert.Equal(3, steps + 1);
        HistoryAssert.IsWhole(0, _keyspace);
        Assert.Single(HistoryAssert.Events(_keyspace, 6001));
        using var read = _keyspace.Store.BeginRead();
        Assert.True(read.TryOpenTree(KeyspaceLayout.HistoryTree, out var events));
        Assert.Equal(2, events.Count);
        Assert.Equal(
            50, _keyspace.Range(new RangeRequest(new byte[] { 0 }, new byte[] { 0 }) { Revision = 6001 }).Count);
    }

    [Fact]
    public void Compact_LargeValues_TakesAnEntryForEachFewMebibytes()
    {
        for (var i = 0; i < 12; i++)
        {
            _keyspace.Put("a", new string('x', 1 << 20));
        }

        Assert.True(_keyspace.Compact(13).SweepUnfinished);
        var steps = 1;
        while (_keyspace.Sweep().SweepUnfinished)
        {
            steps++;
        }

        Assert.InRange(steps, 2, 4);
        HistoryAssert.IsWhole(0, _keyspace);
    }

    [Fact]
    public void Compact_ThenOnlyPuts_IsDoneByAndBy()
    {
        for (var i = 0; i < 3; i++)
        {
            var batch = new CommandBatch();
            batch.Commands.AddRange(Enumerable.Range(0, 1000).Select(j => PutCommand("k", $"{j}")));
            _keyspace.Apply([batch]);
        }

        Assert.True(_keyspace.Compact(3001).SweepUnfinished);
        var puts = 0;
        while (_keyspace.StateMachine.State.IsSweeping)
        {
            Assert.True(++puts < 200);
            _keyspace.Put("other", "1");
        }

        HistoryAssert.IsWhole(0, _keyspace);
        Assert.True(puts > 20, $"only {puts}");
    }

    [Fact]
    public void ReadEvents_FromTheCompactedRevision_HasItsEventsAndWhatTheyReplaced()
    {
        _keyspace.Put("a", "1");
        _keyspace.Put("b", "2");
        _keyspace.Delete("a"u8.ToArray(), [0]);
        _keyspace.Put("a", "3");
        _keyspace.Compact(4);
        Assert.Equal(
            ["4 delete 61 2 MQ==", "4 delete 62 3 Mg==", "5 put 61 5 1 0 Mw== new"],
            HistoryAssert.Events(_keyspace, 4));
        Assert.Empty(HistoryAssert.Events(_keyspace, 6));
        Assert.Equal(
            4, Assert.Throws<CompactedRevisionException>(() => HistoryAssert.Events(_keyspace, 3)).OldestRevision);
    }

    [Fact]
    public void Range_AtAnyRevisionOfAKeyThatChangedOften_HasTheVersionOfThen()
    {
        // Deleted now and then, so that it has many lives.
        for (var i = 0; i < 4000; i += 500)
        {
            var batch = new CommandBatch();
            batch.Commands.AddRange(
                Enumerable.Range(i, 500).Select(j => j % 97 == 96 ? DeleteCommand("k") : PutCommand("k", $"{j}")));
            _keyspace.Apply([batch]);
        }

        foreach (var compacted in new[] { 0, 1234, 3995 })
        {
            _keyspace.Compact(compacted);
            for (var revision = Math.Max(2, compacted); revision <= 4001; revision += 1 + (revision % 7))
            {
                Assert.Equal((revision - 2) % 97 == 96 ? "" : $"k={revision - 2}", At(revision));
            }

            HistoryAssert.IsWhole(0, _keyspace);
        }
    }

    private static Command DeleteCommand(string key) =>
        new() { DeleteRange = new DeleteRangeCommand { Key = Google.Protobuf.ByteString.CopyFromUtf8(key) } };

    private static Command PutCommand(string key, string value) => new()
    {
        Put = new PutCommand
        {
            Key = Google.Protobuf.ByteString.CopyFromUtf8(key),
            Value = Google.Protobuf.ByteString.CopyFromUtf8(value),
        },
    };

    private string At(long revision) => string.Join(
        ' ',
        _keyspace.Range(new RangeRequest(new byte[] { 0 }, new byte[] { 0 }) { Revision = revision }).KeyValues
            .Select(k => $"{System.Text.Encoding.UTF8.GetString(k.Key.Span)}="
                + $"{System.Text.Encoding.UTF8.GetString(k.Value.Span)}"));
}
