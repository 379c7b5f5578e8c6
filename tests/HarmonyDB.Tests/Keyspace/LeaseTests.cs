using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class LeaseTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public void Dispose() => _keyspace.Dispose();

    [Fact]
    public void Put_UnknownLease_IsRefusedAndWritesNothing()
    {
        var result = _keyspace.Put("a", "1", lease: 7);

        Assert.Equal((CommandRefusal.LeaseNotFound, 1L), (result.Refusal, result.Revision));
        Assert.Equal(0, _keyspace.Everything().Count);
    }

    [Fact]
    public void Grant_IdThatIsTaken_IsRefusedAndChangesNothing()
    {
        Assert.Equal(CommandRefusal.NotRefused, Grant(7, 60).Refusal);
        Assert.Equal(CommandRefusal.LeaseExists, Grant(7, 10).Refusal);
        Assert.Equal(new LeaseRecord(60, 0), Lease(7));
        Assert.Equal(1, _keyspace.StateMachine.Revision);
    }

    [Theory]
    [InlineData(100, 100_000, 3)]
    [InlineData(2, 100_000, 2)]
    [InlineData(100, 1000, 1)]
    public void Measure_Lease_CountsItsOwnKeysUpToTheLimit(int maxKeys, int maxBytes, int keys)
    {
        Grant(7, 60);
        Grant(8, 60);
        for (var i = 0; i < 6; i++)
        {
            _keyspace.Put($"{i}", new string('v', 10_000), lease: 7 + (i % 2));
        }

        using var read = _keyspace.Store.BeginRead();
        var size = LeaseReader.Measure(read, 7, new LeaseSize(maxKeys, maxBytes));

        Assert.Equal((keys, keys), (size.Keys, size.Bytes / 10_000));
    }

    [Fact]
    public void Revoke_Lease_DeletesItsKeysInOneRevision()
    {
        Grant(7, 60);
        Grant(8, 60);
        _keyspace.Put("a", "1", lease: 7);
        _keyspace.Put("b", "1", lease: 8);
        _keyspace.Put("c", "1", lease: 7);
        _keyspace.Put("d", "1");

        var revoked = Revoke(7);

        Assert.Equal((CommandRefusal.NotRefused, 2L, 6L), (revoked.Refusal, revoked.Deleted, revoked.Revision));
        Assert.Equal(["b", "d"], _keyspace.Everything().KeyValues.Select(k => Text(k.Key)));
        Assert.Null(Lease(7));
        Assert.Equal(["b"], Keys(8));
        Assert.Equal((CommandRefusal.LeaseNotFound, 6L), (Revoke(7).Refusal, _keyspace.StateMachine.Revision));
    }

    [Fact]
    public void Revoke_LeaseWithoutKeys_SpendsNoRevision()
    {
        Grant(7, 60);
        Assert.Equal((0L, 1L), (Revoke(7).Deleted, _keyspace.StateMachine.Revision));
    }

    [Fact]
    public void Put_OtherLeaseOrNone_MovesTheKey()
    {
        Grant(7, 60);
        Grant(8, 60);
        _keyspace.Put("a", "1", lease: 7);
        Assert.Equal(["a"], Keys(7));

        _keyspace.Put("a", "2", lease: 8);
        Assert.Empty(Keys(7));
        Assert.Equal(["a"], Keys(8));

        _keyspace.Put("a", "3");
        Assert.Empty(Keys(8));
        Revoke(7);
        Revoke(8);
        Assert.Equal(["a"], _keyspace.Everything().KeyValues.Select(k => Text(k.Key)));
    }

    [Fact]
    public void Delete_Key_DetachesIt()
    {
        Grant(7, 60);
        foreach (var key in new[] { "a", "b", "c" })
        {
            _keyspace.Put(key, "1", lease: 7);
        }

        _keyspace.Delete("a"u8.ToArray());
        Assert.Equal(["b", "c"], Keys(7));
        _keyspace.Delete("b"u8.ToArray(), "d"u8.ToArray());
        Assert.Empty(Keys(7));

        // What came in its place is not the lease's.
        _keyspace.Put("a", "2");
        Assert.Equal((0L, 1L), (Revoke(7).Deleted, _keyspace.Everything().Count));
    }

    [Fact]
    public void Put_LongestKey_FitsBehindItsLease()
    {
        _keyspace.RaiseClusterVersion();
        Grant(-1, 60);
        _keyspace.Put(new string('k', KeyspaceLayout.KeyBytesMax), "1", lease: -1);
        Assert.Equal(1, Revoke(-1).Deleted);
        Assert.Equal(0, _keyspace.Everything().Count);
    }

    [Fact]
    public void Checkpoint_Lease_IsWhatItHasLeft()
    {
        Grant(7, 60);
        Checkpoint(7, 20);
        Assert.Equal(
            (60L, 20L, 20L), (Lease(7)!.Value.TimeToLive, Lease(7)!.Value.Checkpointed, Lease(7)!.Value.Remaining));
        Checkpoint(7, 0);
        Assert.Equal(60, Lease(7)!.Value.Remaining);
        Checkpoint(7, 61);
        Assert.Equal(60, Lease(7)!.Value.Remaining);
        Checkpoint(8, 20);
        Assert.Null(Lease(8));
    }

    [Fact]
    public void StateHash_OfLeases_IsOfTheirContent()
    {
        var empty = _keyspace.StateMachine.StateHash;
        Grant(7, 60);
        var granted = _keyspace.StateMachine.StateHash;
        Assert.NotEqual(empty, granted);
        Checkpoint(7, 20);
        Assert.NotEqual(granted, _keyspace.StateMachine.StateHash);
        Checkpoint(7, 0);
        Assert.Equal(granted, _keyspace.StateMachine.StateHash);
        _keyspace.Put("a", "1", lease: 7);
        using (var read = _keyspace.Store.BeginRead())
        {
            Assert.Equal(KeyspaceReader.ComputeHash(read), _keyspace.StateMachine.StateHash);
        }

        Revoke(7);
        Assert.Equal(empty, _keyspace.StateMachine.StateHash);
    }

    [Fact]
    public void Leases_AfterReopen_AreThere()
    {
        Grant(7, 60);
        Checkpoint(7, 20);
        _keyspace.Put("a", "1", lease: 7);
        _keyspace.Reopen();
        Assert.Equal(new LeaseRecord(60, 20), Lease(7));
        Assert.Equal(["a"], Keys(7));
        Assert.Equal(1, Revoke(7).Deleted);
    }

    [Fact]
    public void RevokeAndCheckpoint_OfALeaseWhoseIdIsAnothersNow_ChangeNothing()
    {
        Grant(7, 60);
        ulong first = _keyspace.StateMachine.AppliedIndex;
        Revoke(7);
        Grant(7, 90);
        var revoked = _keyspace.Apply(
            new Command { LeaseRevoke = new LeaseRevokeCommand { Id = 7, GrantedAt = first } });
        Assert.Equal(CommandRefusal.LeaseNotFound, revoked.Refusal);
        _keyspace.Apply(new Command
        {
            LeaseCheckpoint = new LeaseCheckpointCommand
            {
                Leases = { new LeaseCheckpoint { Id = 7, Remaining = 3, GrantedAt = first } },
            },
        });
        Assert.Equal(new LeaseRecord(90, 0), Lease(7));
        revoked = _keyspace.Apply(
            new Command { LeaseRevoke = new LeaseRevokeCommand { Id = 7, GrantedAt = first + 2 } });
        Assert.Equal(CommandRefusal.NotRefused, revoked.Refusal);
    }

    [Fact]
    public void LeaseChanges_OfABatch_ComeInOrder()
    {
        using var batch = _keyspace.StateMachine.BeginApply();
        batch.Apply(1, new CommandBatch { Commands = { GrantCommand(7, 60), GrantCommand(7, 9), GrantCommand(8, 5) } }
            .ToByteArray());
        batch.Apply(2, new CommandBatch
        {
            Commands =
            {
                new Command
                {
                    LeaseCheckpoint =
                        new LeaseCheckpointCommand { Leases = { new LeaseCheckpoint { Id = 7, Remaining = 3 } } },
                },
                new Command { LeaseRevoke = new LeaseRevokeCommand { Id = 8 } },
            },
        }.ToByteArray());

        Assert.Equal(
            [
                new LeaseChange(LeaseChangeKind.Granted, 7, new LeaseRecord(60, 0) { GrantedAt = 1 }),
                new LeaseChange(LeaseChangeKind.Granted, 8, new LeaseRecord(5, 0) { GrantedAt = 1 }),
                new LeaseChange(LeaseChangeKind.Checkpointed, 7, new LeaseRecord(60, 3) { GrantedAt = 1 }),
                new LeaseChange(LeaseChangeKind.Revoked, 8, default),
            ],
            batch.LeaseChanges);
    }

    [Theory]
    [InlineData(0, 5)]
    [InlineData(7, 0)]
    [InlineData(7, -1)]
    [InlineData(7, KeyspaceLayout.LeaseSecondsMax + 1)]
    public void Grant_ThatNoNodeWouldPropose_StopsTheNode(long id, long timeToLive) =>
        Assert.Throws<KeyspaceCorruptException>(() => Grant(id, timeToLive));

    private static Command GrantCommand(long id, long timeToLive) =>
        new() { LeaseGrant = new LeaseGrantCommand { Id = id, TimeToLive = timeToLive } };

    private static string Text(ReadOnlyMemory<byte> key) => System.Text.Encoding.UTF8.GetString(key.Span);

    private CommandResult Grant(long id, long timeToLive) => _keyspace.Apply(GrantCommand(id, timeToLive));

    private CommandResult Revoke(long id) =>
        _keyspace.Apply(new Command { LeaseRevoke = new LeaseRevokeCommand { Id = id } });

    private void Checkpoint(long id, long remaining) =>
        _keyspace.Apply(new Command
        {
            LeaseCheckpoint =
                new LeaseCheckpointCommand { Leases = { new LeaseCheckpoint { Id = id, Remaining = remaining } } },
        });

    private LeaseRecord? Lease(long id)
    {
        using var read = _keyspace.Store.BeginRead();
        return LeaseReader.TryGet(read, id, out var record) ? record with { GrantedAt = 0 } : null;
    }

    private List<string> Keys(long id)
    {
        using var read = _keyspace.Store.BeginRead();
        return [.. LeaseReader.Keys(read, id).Select(Text)];
    }
}
