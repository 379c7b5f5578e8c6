using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

public sealed class StoreOverwriteTests
{
    private const int Seed = 1;

    [Theory]
    [InlineData(8)]
    [InlineData(400)]
    [InlineData(3_000)]
    public void Values_ThatGrowAndShrink_LeaveTheirNeighboursAsTheyWere(int valueBytesMaximum)
    {
        using SimulatedDisk disk = StoreFixture.CreateDisk();
        using Store store = StoreFixture.Open(disk);
        var random = new Random(Seed);
        var values = new Dictionary<int, byte[]>();
        for (int round = 0; round < 100; round++)
        {
            int[] keys = [.. Enumerable.Range(0, 10).Select(_ => random.Next(40)).Distinct()];
            foreach (int key in keys)
            {
                random.NextBytes(values[key] = new byte[random.Next(valueBytesMaximum)]);
            }

            StoreFixture.Put(store, Durability.Deferred, [.. keys.Select(key => (StoreFixture.Key(key), values[key]))]);
            Assert.True(
                values.All(pair => pair.Value.SequenceEqual(StoreFixture.Get(store, StoreFixture.Key(pair.Key))!)),
                $"Round {round} of seed {Seed}");
        }

        store.Checkpoint();
        StoreFixture.AssertHealthy(store);
    }
}
