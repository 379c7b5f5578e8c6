using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>
/// The hash of what can be read at a revision: equal where that is equal, whatever came later and however far a
/// compaction has swept, and nowhere else.
/// </summary>
public sealed class KeyspaceHashTests
{
    [Fact]
    public void Compute_SameRevisionOnMembersThatAppliedMoreOrLess_IsEqual()
    {
        using var ahead = Filled();
        using var behind = Filled();
        ahead.Put("later", "x");
        ahead.Delete("a"u8.ToArray());
        for (var revision = 1; revision <= 6; revision++)
        {
            Assert.Equal(Hash(behind, revision), Hash(ahead, revision));
        }

        Assert.Equal(Hash(behind, 6), Hash(behind, 0));
        Assert.NotEqual(Hash(behind, 0).Hash, Hash(ahead, 0).Hash);
        Assert.Equal(6, Enumerable.Range(1, 6).Select(revision => Hash(behind, revision).Hash).Distinct().Count());
    }

    [Fact]
    public void Compute_WhileACompactionSweeps_IsThatOfAfterIt()
    {
        using var swept = Filled(puts: 3000);
        using var sweeping = Filled(puts: 3000);
        Assert.Equal(CommandRefusal(swept.Compact(2500)), CommandRefusal(sweeping.Compact(2500)));
        while (swept.Sweep().SweepUnfinished)
        {
        }

        Assert.True(sweeping.StateMachine.State.IsSweeping);
        Assert.False(swept.StateMachine.State.IsSweeping);
        Assert.Equal(2500, Hash(swept, 0).CompactedRevision);
        Assert.Equal(Hash(swept, 2600), Hash(sweeping, 2600));
        Assert.Throws<CompactedRevisionException>(() => Hash(swept, 2499));
        Assert.Throws<FutureRevisionException>(() => Hash(swept, 1_000_000));
    }

    [Fact]
    public void Compute_SameKeysByAnotherHistory_Differs()
    {
        using var one = Filled();
        using var other = Filled();
        one.Put("a", "same");
        one.Put("a", "end");
        other.Put("b", "same");
        other.Put("a", "end");
        Assert.NotEqual(Hash(one, 0).Hash, Hash(other, 0).Hash);
    }

    [Fact]
    public void Compute_Cancelled_Ends()
    {
        using var keyspace = Filled();
        using var read = keyspace.Store.BeginRead();
        Assert.Throws<OperationCanceledException>(
            () => KeyspaceHash.Compute(read, 0, new CancellationToken(canceled: true)));
    }

    private static KeyspaceFixture Filled(int puts = 0)
    {
        var keyspace = new KeyspaceFixture();
        keyspace.Put("a", "1");
        keyspace.Put("b", "2");
        keyspace.Put("a", "3");
        keyspace.Delete("b"u8.ToArray());
        keyspace.Put("b", "2");
        for (var i = 0; i < puts; i++)
        {
            keyspace.Put($"k{i % 7}", $"{i}");
        }

        return keyspace;
    }

    private static string CommandRefusal(HarmonyDB.Messages.CommandResult result) => result.Refusal.ToString();

    private static (ulong Hash, long Revision, long CompactedRevision) Hash(KeyspaceFixture keyspace, long revision)
    {
        using var read = keyspace.Store.BeginRead();
        return KeyspaceHash.Compute(read, revision, default);
    }
}
