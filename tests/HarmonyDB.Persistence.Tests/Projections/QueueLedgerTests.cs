using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

public sealed class QueueLedgerTests
{
    private const int Block = QueueLedger.PositionsPerBlock;

    private readonly MemoryReader _store = new();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Trim_BoundsTheKeys_RepeatsNoEvent_AndKeepsParkedOnesOpen()
    {
        const int Blocks = QueueLedger.MaxBlocks + 700;
        Store(version: 1, position: 0, isRunning: true, parked: [Block, Block + 1]);
        for (int block = 1; block <= Blocks; block++)
        {
            Assert.True(await UseAsync(1, block * Block));
        }

        Assert.Equal(QueueLedger.TrimStep - 1, await RunAsync(1, ledger => ledger.TrimAsync(Blocks * Block, default)));
        await RunAsync(1, ledger => ledger.TrimAsync(Blocks * Block, default));

        var all = KeyRange.Of(Encoding.UTF8.GetBytes(KeysOf(1).Outbox("")));
        Assert.Equal(QueueLedger.MaxBlocks + 2, (await _store.RangeAsync(new(all.Start, all.End), default)).Count);
        for (int block = 1; block <= Blocks; block++)
        {
            Assert.False(await UseAsync(2, block * Block));
        }

        Assert.True(await UseAsync(2, Block + 1));
        Assert.False(await UseAsync(3, Block + 1));
        Assert.True(await UseAsync(2, (701 * Block) + 1));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task FirstUse_ClosesNoEventThatARunningVersionHasYetToHandle(bool isRunning)
    {
        Store(version: 1, position: 10, isRunning, parked: []);

        Assert.True(await UseAsync(2, 50));

        Assert.False(await UseAsync(3, 10));
        Assert.Equal(isRunning, await UseAsync(3, 11));
    }

    [Fact]
    public async Task LedgerOfRelease040_IsClosedBeforeItsFirstBit()
    {
        byte[] key = Encoding.UTF8.GetBytes($"{KeysOf(1).Outbox("")}mail/{0:D16}");
        _store.Apply([new PutRequest(key, new byte[] { 0, 4 })]);

        Assert.Equal((false, false, true), (await UseAsync(2, 9), await UseAsync(2, 10), await UseAsync(2, 11)));
    }

    private static ProjectionKeys KeysOf(int version) => new("orders", version);

    private void Store(int version, long position, bool isRunning, long[] parked)
    {
        ProjectionKeys keys = KeysOf(version);
        var checkpoint = new ProjectionCheckpoint(new("read-model", ""), 1) { Position = position };
        _store.Apply([new PutRequest(keys.Checkpoint, ProjectionJson.Encode(checkpoint))]);
        _store.Apply(parked.Select(keys.ParkedAt).Concat(isRunning ? [keys.Owner] : [])
            .Select(key => new PutRequest(key, new byte[1])));
    }

    private Task<bool> UseAsync(int version, long position) =>
        RunAsync(version, ledger => ledger.TryUseAsync(position, default));

    private async Task<T> RunAsync<T>(int version, Func<QueueLedger, ValueTask<T>> operation)
    {
        var tx = new Transaction(_store, TransactionMode.Guarded);
        T result = await operation(new QueueLedger(tx, KeysOf(version), "", "mail"));
        _store.Apply(tx.Writes.ToOperations());
        return result;
    }
}
