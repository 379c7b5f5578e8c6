using System.Numerics;
using HarmonyDB.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Keyspace;

public sealed class SkipPointersTests
{
    [Fact]
    public void WriteNext_FirstChanges_HaveTheseBytes()
    {
        var chain = new Chain();
        foreach (var revision in new[] { 10, 20, 25, 300, 301 })
        {
            chain.Add(new HistoryKey(revision, 0));
        }

        // 1; 2; 3 to 2; 4; 5 to 4.
        Assert.Equal(["00", "0102", "03030500", "0104", "03050100"], chain.Stored.Select(Convert.ToHexStringLower));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void OldestAfter_AnyRevision_IsTheOldestOfTheChangesPointedTo(int seed)
    {
        var random = new Random(seed);
        var chain = new Chain();
        var revision = KeyspaceLayout.FirstRevision;
        for (var number = 1; number <= 2000; number++)
        {
            revision += 1 + (random.Next(10) == 0 ? random.Next(100_000) : random.Next(3));
            chain.Add(new HistoryKey(revision, (uint)random.Next(3)));
            var after = random.NextInt64(KeyspaceLayout.FirstRevision, revision);
            var expected = number;
            for (var pointed = number; pointed > 0 && chain.Times[pointed - 1].Revision > after; pointed &= pointed - 1)
            {
                expected = pointed;
            }

            Assert.True(
                chain.Times[expected - 1] == chain.Last().OldestAfter(chain.Times[^1], after),
                $"seed {seed}, change {number}, after {after}");
            Assert.Equal((ulong)number, chain.Last().Number);
            Assert.True(chain.Stored[^1].Length <= 2 + 2 + (7 * BitOperations.PopCount((uint)number)));
            Assert.Equal("rest"u8, SkipPointers.PassOver([.. chain.Stored[^1], .. "rest"u8]));
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("02")]
    [InlineData("0203")]
    public void Read_CutShort_Throws(string stored) =>
        Assert.Throws<KeyspaceCorruptException>(() => SkipPointers.PassOver(Convert.FromHexString(stored)).Length);

    [Theory]
    [InlineData("03030000")]
    [InlineData("0303ff01")]
    [InlineData("020305")]
    public void OldestAfter_PointerThatCannotBe_Throws(string stored) => Assert.Throws<KeyspaceCorruptException>(() =>
    {
        ReadOnlySpan<byte> rest = Convert.FromHexString(stored);
        SkipPointers.Read(ref rest).OldestAfter(new HistoryKey(50, 0), 1);
    });

    private sealed class Chain
    {
        public List<HistoryKey> Times { get; } = [];

        public List<byte[]> Stored { get; } = [];

        public void Add(HistoryKey at)
        {
            var buffer = new byte[SkipPointers.StoredBytesMax];
            var length = Times.Count == 0
                ? default(SkipPointers).WriteNext(buffer, at, default)
                : Last().WriteNext(buffer, at, Times[^1]);
            Times.Add(at);
            Stored.Add(buffer[..length]);
        }

        public SkipPointers Last()
        {
            ReadOnlySpan<byte> rest = Stored[^1];
            return SkipPointers.Read(ref rest);
        }
    }
}
