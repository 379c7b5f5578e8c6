namespace HarmonyDB.Collections.Tests;

/// <summary>The rules of ordered queues, on the product's workers and under each pair of seeded faults.</summary>
[Trait("Speed", "Slow")]
public sealed class OrderSimulationTests
{
    private static readonly Lazy<Outcome[]> Outcomes = new(() =>
    [
        .. Enumerable.Range(0, OrderSeed.Combinations)
            .Select(seed => new OrderSeed(seed).Run())
            .Select(run =>
                new Outcome(run.Name, run.World.Definition.DeadLettersHoldKeys, run.Model.Breaches, run.Model.Cases)),
    ]);

    [Fact]
    public void Order1_GuaranteesOfEveryQueue_Hold_AndNoRecordIsLeft() => AssertHolds(1);

    [Fact]
    public void Order2_Item_WaitsForTheEarlierOnesOfItsKey() => AssertHolds(2);

    [Fact]
    public void Order3_DeadLetter_HoldsItsKeyAsConfigured() => AssertHolds(3);

    [Fact]
    public void Order4_HeldOrLongKey_StarvesNoOther() => AssertHolds(4);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Seeds_ReachEachCase(bool holdsKeys) => Assert.Equal(
        Enum.GetValues<OrderModel.Case>(),
        Outcomes.Value.Where(each => each.HoldsKeys == holdsKeys).SelectMany(each => each.Cases).Distinct().Order());

    [Fact]
    public void Seed_RepeatsExactly() => Assert.All(Enumerable.Range(0, 8), pair =>
    {
        int seed = (2 * pair) + (pair % 2);
        (WorkerWorld first, WorkerWorld second) = (new OrderSeed(seed).Run().World, new OrderSeed(seed).Run().World);
        Assert.NotEmpty(first.Begun);
        Assert.Equal(first.Begun, second.Begun);
        Assert.Equal((first.Now, first.Loop.Events), (second.Now, second.Loop.Events));
    });

    private static void AssertHolds(int rule)
    {
        string[] breaches =
        [
            .. Outcomes.Value.SelectMany(each =>
                each.Breaches.Where(breach => breach.Rule == rule).Select(breach => $"{each.Seed}: {breach.Text}")),
        ];
        Assert.True(breaches.Length == 0, $"{breaches.Length} breaches:\n{string.Join('\n', breaches.Take(20))}");
    }

    private sealed record Outcome(
        string Seed, bool HoldsKeys, HashSet<(int Rule, string Text)> Breaches, HashSet<OrderModel.Case> Cases);
}
