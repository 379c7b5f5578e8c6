using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>Checkpoints that leave the disk to others.</summary>
public sealed class StoreSteadyCheckpointTests : IDisposable
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(60);

    private readonly SimulatedDisk _inner = StoreFixture.CreateDisk();
    private readonly MapFaultDisk _disk;
    private readonly Store _store;
    private readonly List<TimeSpan> _rests = [];

    public StoreSteadyCheckpointTests()
    {
        _disk = new MapFaultDisk(_inner);
        _store = StoreFixture.Open(_disk);
        StoreFixture.Fill(_store, 0, 40_000, 100, Durability.Deferred);
    }

    [Theory]
    [InlineData(0, null)]
    [InlineData(5, 15)]
    [InlineData(60, 100)]
    public void CheckpointSteadily_RestsThreeTimesAsLongAsTheDeviceTakes(int takes, int? rests)
    {
        _disk.WritesOutIn = TimeSpan.FromMilliseconds(takes);
        _store.CheckpointSteadily(_rests.Add, WaitLimit);
        long parts = (_store.Statistics.FileBytes + (1 << 20) - 1) >> 20;
        Assert.True(parts > 3);
        Assert.Equal(
            rests is null ? [] : Enumerable.Repeat(TimeSpan.FromMilliseconds(rests.Value), (int)parts), _rests);
        using SimulatedDisk durable = _inner.CrashedCopy(CrashKind.PowerLost, 1);
        using Store recovered = StoreFixture.Open(durable);
        Assert.Equal(_store.Statistics.TxId, recovered.Statistics.TxId);
    }

    [Fact]
    public void CheckpointSteadily_RestsNoLongerThanItMay()
    {
        _disk.WritesOutIn = TimeSpan.FromMilliseconds(5);
        _store.CheckpointSteadily(_rests.Add, TimeSpan.FromMilliseconds(44));
        Assert.Equal(2, _rests.Count);
    }

    [Fact]
    public void CheckpointSteadily_SomebodyElseWaits_Hurries()
    {
        _disk.WritesOutIn = TimeSpan.FromMilliseconds(5);
        var other = new Thread(_store.Checkpoint) { IsBackground = true };
        _store.CheckpointSteadily(rest =>
        {
            _rests.Add(rest);
            if (_rests.Count == 2)
            {
                other.Start();
                Assert.True(SpinWait.SpinUntil(() => (other.ThreadState & ThreadState.WaitSleepJoin) != 0, WaitLimit));
            }
        }, WaitLimit);
        Assert.True(other.Join(WaitLimit));
        Assert.Equal(2, _rests.Count);
    }

    [Fact]
    public void N1_CheckpointSteadily_DeviceDoesNotTakeAPart_StoreFailsAndKeepsTheOlderState()
    {
        _disk.FailsToWriteOut = true;
        Assert.Throws<StoreFailedException>(() => _store.CheckpointSteadily(_rests.Add, WaitLimit));
        _disk.FailsToWriteOut = false;
        Assert.Throws<StoreFailedException>(_store.Checkpoint);
        using SimulatedDisk durable = _inner.CrashedCopy(CrashKind.PowerLost, 1);
        using Store recovered = StoreFixture.Open(durable);
        Assert.NotEqual(_store.Statistics.TxId, recovered.Statistics.TxId);
    }

    public void Dispose()
    {
        _store.Dispose();
        _inner.Dispose();
    }
}
