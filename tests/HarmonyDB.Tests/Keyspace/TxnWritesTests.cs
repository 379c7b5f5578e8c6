using Google.Protobuf;
using Google.Protobuf.Collections;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>Which transactions write a key twice, and what becomes of those that put a key and delete it.</summary>
public sealed class TxnWritesTests
{
    [Fact]
    public void AnyTwice_OnOneWay_IsSeenWhereverItIs()
    {
        Assert.True(AnyTwice(Put("a"), Put("a")));
        Assert.True(AnyTwice(Delete("a", "b"), Put("a")));
        Assert.True(AnyTwice(Put("a"), Inner([Delete("0", "b")], [])));
        Assert.True(AnyTwice(Inner([Delete("0", "b")], []), Put("a")));
        Assert.True(AnyTwice(Inner([Put("a")], []), Delete("a")));
        Assert.True(AnyTwice(Inner([], [Delete("a")]), Inner([Put("a")], [])));
        Assert.True(AnyTwice(Inner([Put("a")], []), Put("a")));
        Assert.True(AnyTwice(Inner([Put("a")], []), Inner([], [Put("a")])));
        Assert.True(AnyTwice(Inner([Put("a"), Put("a")], [])));
        Assert.True(TxnWrites.AnyTwice(new TxnCommand { Failure = { Put("a"), Put("a") } }));

        Assert.False(TxnWrites.AnyTwice(new TxnCommand { Success = { Put("a") }, Failure = { Put("a") } }));
        Assert.False(AnyTwice(Inner([Put("a")], [Put("a")])));
        Assert.False(AnyTwice(Inner([Put("a")], [Delete("a")])));
        Assert.False(AnyTwice(Inner([Put("a")], []), Inner([], [Delete("a")])));
        Assert.False(AnyTwice(Delete("a", "b"), Delete("a"), Put("b")));
        Assert.False(AnyTwice(Delete("b", "a"), Put("a"), Put("b")));
    }

    [Theory]
    [InlineData(1)]
    [Trait("Speed", "Slow")]
    public void AnyTwice_AnyTransaction_IsWhatEtcdFinds(int seed)
    {
        var random = new Random(seed);
        var twice = 0;
        const int Inputs = 50_000;
        for (var i = 0; i < Inputs; i++)
        {
            var txn = new TxnCommand();
            Fill(txn, random, depth: 0);
            var expected = !TryCollect(txn.Success, out _, out _) || !TryCollect(txn.Failure, out _, out _);
            Assert.True(expected == TxnWrites.AnyTwice(txn), $"seed {seed}: expected {expected} of {txn}");
            twice += expected ? 1 : 0;
        }

        Assert.InRange(twice, Inputs / 10, Inputs * 9 / 10);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void AnyTwice_AsManyPutsAndDeletesAsARequestHolds_ComesToAnEnd()
    {
        // Each put against each delete would be 5 billion comparisons.
        const int Width = 42;
        const int Keys = Width * Width * Width;
        static OperationCommand Cube(int first, Func<string, OperationCommand> operation) =>
            Wide(i => Wide(j => Wide(k => operation($"{first + (((i * Width) + j) * Width) + k:x5}"))));
        static OperationCommand Wide(Func<int, OperationCommand> operation) =>
            Inner([.. Enumerable.Range(0, Width).Select(operation)], []);
        var deletes = Cube(0, key => Delete(key));
        Assert.False(AnyTwice(deletes, Cube(Keys, Put)));
        Assert.True(AnyTwice(deletes, Cube(Keys - 1, Put)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Txn_PutsAKeyAndDeletesIt_IsOneRevisionWithTwoEvents(bool isThereBefore)
    {
        using var keyspace = new KeyspaceFixture();
        keyspace.Put("z", "0");
        keyspace.Put(isThereBefore ? "a" : "y", "old");
        var result = keyspace.Apply(new Command
        {
            Txn = new TxnCommand
            {
                Success = { Inner([Put("a")], []), Inner([Delete("a", previous: true)], []), Range("a") },
            },
        });
        Assert.Equal(4, result.Revision);
        Assert.Equal(
            "new", Assert.Single(result.Txn.Results[1].Txn.Results[0].DeleteRange.Previous).Value.ToStringUtf8());
        Assert.Empty(result.Txn.Results[2].Range.KeyValues);

        // As in etcd both events have what was there before the revision.
        var before = isThereBefore ? "3 b2xk" : "new";
        Assert.Equal(
            [$"4 put 61 {(isThereBefore ? "3 2" : "4 1")} 0 bmV3 {before}", $"4 delete 61 {before}"],
            HistoryAssert.Events(keyspace, 4));
        void IsAsItWas(long oldest)
        {
            for (var revision = oldest; revision <= keyspace.StateMachine.Revision; revision++)
            {
                Assert.Equal(
                    isThereBefore && revision == 3 ? ["old"] : revision == 6 ? ["again"] : [],
                    ValuesOf(keyspace, revision));
            }

            HistoryAssert.IsWhole(0, keyspace);
            using var read = keyspace.Store.BeginRead();
            Assert.Equal(KeyspaceReader.ComputeHash(read), KeyspaceReader.Hash(read));
        }

        IsAsItWas(2);
        keyspace.Put("z", "1");
        keyspace.Put("a", "again");
        IsAsItWas(2);
        for (var oldest = 3; oldest <= 6; oldest++)
        {
            Assert.Equal(CommandRefusal.NotRefused, keyspace.Compact(oldest).Refusal);
            IsAsItWas(oldest);
        }

        Assert.Equal(["6 put 61 6 1 0 YWdhaW4= new"], HistoryAssert.Events(keyspace, 6));
    }

    [Fact]
    public void Txn_PutAndDeleteFromKey_NeedsClusterVersion2()
    {
        var command = new Command { Txn = new TxnCommand { Success = { Put("b"), Delete("a", "\0") } } };
        var apart = new Command { Txn = new TxnCommand { Success = { Put("a"), Delete("b", "\0") } } };
        using var keyspace = new KeyspaceFixture();

        Assert.Equal(ClusterVersion.V2, ClusterVersion.RequiredBy(command));
        Assert.Equal(ClusterVersion.V1, ClusterVersion.RequiredBy(apart));
        Assert.Throws<KeyspaceCorruptException>(() => keyspace.Apply(command));
    }

    [Theory]
    [InlineData("pd", "")]
    [InlineData("dp", "new")]
    [InlineData("dpd", "")]
    public void Txn_PutAndDeleteFromKey_RunsInOrderInOneRevision(string operations, string left)
    {
        using var keyspace = new KeyspaceFixture();
        keyspace.RaiseClusterVersion();
        keyspace.Put("a", "old");
        var txn = new TxnCommand { Success = { operations.Select(op => op == 'p' ? Put("a") : Delete("0", "\0")) } };

        Assert.Equal(3, keyspace.Apply(new Command { Txn = txn }).Revision);

        Assert.Equal(operations, string.Concat(HistoryAssert.Events(keyspace, 3).Select(line => line[2])));
        Assert.Equal(["old"], ValuesOf(keyspace, 2));
        Assert.Equal(left, string.Concat(ValuesOf(keyspace, 3)));
        Assert.All(keyspace.Everything().KeyValues, key => Assert.Equal((3, 1), (key.CreateRevision, key.Version)));
        keyspace.Put("z", "1");
        keyspace.Put("a", "again");
        for (var oldest = 3; oldest <= 4; oldest++)
        {
            keyspace.Compact(oldest);
            Assert.Equal(left, string.Concat(ValuesOf(keyspace, oldest)));
            HistoryAssert.IsWhole(0, keyspace);
        }

        keyspace.Compact(5);
        HistoryAssert.IsWhole(0, keyspace);
        using var read = keyspace.Store.BeginRead();
        Assert.Equal(KeyspaceReader.ComputeHash(read), KeyspaceReader.Hash(read));
    }

    private static string[] ValuesOf(KeyspaceFixture keyspace, long revision)
    {
        var one = keyspace.Range(new RangeRequest("a"u8.ToArray()) { Revision = revision });
        var scanned = keyspace.Range(new RangeRequest("a"u8.ToArray(), "b"u8.ToArray()) { Revision = revision });
        Assert.Equal(one.Count, scanned.Count);
        return
        [
            .. one.KeyValues.Concat(scanned.KeyValues)
                .Select(k => System.Text.Encoding.UTF8.GetString(k.Value.Span))
                .Distinct(),
        ];
    }

    // Etcd's checkIntervals, step by step.
    private static bool TryCollect(
        RepeatedField<OperationCommand> operations, out HashSet<ByteString> puts, out List<DeleteRangeCommand> deletes)
    {
        deletes = [.. operations.Where(o => o.DeleteRange is not null).Select(o => o.DeleteRange)];
        puts = [];
        foreach (var txn in operations.Where(o => o.Txn is not null).Select(o => o.Txn))
        {
            if (!TryCollect(txn.Success, out var success, out var deletedBySuccess)
                || !TryCollect(txn.Failure, out var failure, out var deletedByFailure))
            {
                return false;
            }

            success.UnionWith(failure);
            if (puts.Overlaps(success) || deletes.Exists(d => success.Any(key => Covers(d, key))))
            {
                return false;
            }

            puts.UnionWith(success);
            deletes.AddRange([.. deletedBySuccess, .. deletedByFailure]);
        }

        foreach (var put in operations.Where(o => o.Put is not null).Select(o => o.Put.Key))
        {
            if (!puts.Add(put) || deletes.Exists(d => Covers(d, put)))
            {
                return false;
            }
        }

        return true;
    }

    private static bool Covers(DeleteRangeCommand delete, ByteString key) =>
        RangeBounds.Of(delete.Key.Span, delete.RangeEnd.Span) is { IsUnbounded: false } range
        && range.Contains(key.Span);

    private static void Fill(TxnCommand txn, Random random, int depth)
    {
        foreach (var branch in (RepeatedField<OperationCommand>[])[txn.Success, txn.Failure])
        {
            for (var i = random.Next(depth == 0 ? 5 : 3); i > 0; i--)
            {
                var inner = new TxnCommand();
                var dice = random.Next(10);
                if (dice < 4 && depth < 3)
                {
                    Fill(inner, random, depth + 1);
                }

                branch.Add(dice < 4 ? new OperationCommand { Txn = inner }
                    : dice < 8 ? Put(Key(random))
                    : Delete(Key(random), random.Next(4) switch { 0 => "\0", 1 => Key(random), _ => "" }));
            }
        }
    }

    private static string Key(Random random) => new((char)random.Next('a', 'm'), random.Next(1, 3));

    private static bool AnyTwice(params OperationCommand[] success) =>
        TxnWrites.AnyTwice(new TxnCommand { Success = { success } });

    private static OperationCommand Inner(OperationCommand[] success, OperationCommand[] failure) =>
        new() { Txn = new TxnCommand { Success = { success }, Failure = { failure } } };

    private static OperationCommand Put(string key) =>
        new() { Put = new PutCommand { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("new") } };

    private static OperationCommand Range(string key) =>
        new() { Range = new RangeCommand { Key = ByteString.CopyFromUtf8(key) } };

    private static OperationCommand Delete(string key, string end = "", bool previous = false) => new()
    {
        DeleteRange = new DeleteRangeCommand
        {
            Key = ByteString.CopyFromUtf8(key),
            RangeEnd = ByteString.CopyFromUtf8(end),
            PreviousKeyValues = previous,
        },
    };
}
