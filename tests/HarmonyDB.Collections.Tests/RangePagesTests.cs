using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>When a scan's pages grow beyond those that every database gives.</summary>
[Trait("Speed", "Slow")]
public sealed class RangePagesTests : IAsyncLifetime
{
    private const int Keys = 1500;

    private readonly MemoryBudget _roomForOne = new(3 << 20);
    private readonly FakeTimeProvider _clock = new();
    private ServedNode _node = null!;

    private IHarmonyDb Database => _node.Connect(Route.Member);

    public async Task InitializeAsync()
    {
        _node = await ServedNode.StartAsync();
        await Task.WhenAll(Enumerable.Range(0, Keys)
            .Select(n => Database.PutAsync(new byte[] { 1, (byte)(n >> 8), (byte)n }, new byte[1])));
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Pages_AreLarge_OnlyWhileThereIsRoom()
    {
        RangePages paused = Open();
        await Open().ReadAsync([], default);
        Assert.Equal(0, _roomForOne.Bytes);
        await paused.ReadAsync([], default);
        await paused.ReadAsync([], default);

        Assert.Equal(RangePages.MaxPageKeys, await LargestAsync(Open()));
        Assert.Equal(1024, await LargestAsync(paused));
        Assert.Equal(1024, await LargestAsync(Open()));
    }

    [Fact]
    public async Task Pages_StaySmall_OnASlowLink()
    {
        _clock.AutoAdvanceAmount = TimeSpan.FromSeconds(2);

        Assert.Equal(RangePages.MaxPageKeys, await LargestAsync(Open()));
    }

    private static async Task<int> LargestAsync(RangePages pages)
    {
        int largest = 0;
        while (pages.HasMore)
        {
            largest = Math.Max(largest, (await pages.ReadAsync([], default)).Count);
        }

        return largest;
    }

    private RangePages Open()
    {
        var transaction = new Transaction(new SnapshotReader(Database), TransactionMode.ReadOnly);
        return new(transaction, KeyRange.Of([1]), descending: false, KeyDemand.UpTo(null))
        {
            Budget = _roomForOne,
            Clock = _clock,
        };
    }
}
