using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Work that waits for memory waits in order, and is not serialized meanwhile.</summary>
public sealed class SnapshotBacklogTests
{
    [Fact]
    public async Task Burst_IsSerializedAtOnceUpToTheBound_AndThenAsSavesEnd()
    {
        var backlog = new SnapshotBacklog();
        byte[] data = new byte[SnapshotBacklog.MaxBytes / 64];
        int serialized = 0;
        var saves = Enumerable.Range(0, 200).Select(_ => backlog.AddAsync(() => new(++serialized, 0, data))).ToList();
        Assert.Equal(65, serialized);

        for (int i = 0; i < saves.Count; i++)
        {
            (StreamSnapshot snapshot, IDisposable permit) = await saves[i].WaitAsync(Plugins.Timeout);
            Assert.Equal(i + 1, snapshot.SequenceNumber);
            Assert.InRange(serialized, i + 1, i + 65);
            permit.Dispose();
        }
    }

    [Fact]
    public async Task Snapshot_ThatCannotBeSerialized_FailsAlone()
    {
        var backlog = new SnapshotBacklog();
        await Assert.ThrowsAsync<FormatException>(() => backlog.AddAsync(() => throw new FormatException()));
        Assert.True(backlog.AddAsync(() => new(1, 0, default)).IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Semaphore_AWaiterLeaves_AndAPermitIsDisposedTwice_KeepsItsCount()
    {
        var semaphore = new WeightedSemaphore(10);
        using var leave = new CancellationTokenSource();
        IDisposable first = await semaphore.AcquireAsync(99, default);
        Task leaver = semaphore.AcquireAsync(10, leave.Token).AsTask();
        Task next = semaphore.AcquireAsync(10, default).AsTask();
        await leave.CancelAsync();
        await Assert.ThrowsAsync<OperationCanceledException>(() => leaver);

        first.Dispose();
        first.Dispose();

        await next.WaitAsync(Plugins.Timeout);
        Assert.False(semaphore.AcquireAsync(1, default).AsTask().IsCompleted);
    }
}
