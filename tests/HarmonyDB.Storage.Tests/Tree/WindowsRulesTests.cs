using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>The simulated disk with Windows' rules, and a store on it.</summary>
public sealed class WindowsRulesTests : IDisposable
{
    private const int KeptKeys = 500;

    private readonly SimulatedDisk _disk = new(seed: 1) { HasWindowsRules = true };

    public WindowsRulesTests() => _disk.CreateDirectory("/data");

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void MappedFile_CanBeRenamedButNotReplacedDeletedOrTruncated()
    {
        _disk.Open("/data/other", DiskFileMode.CreateNew).Dispose();
        using IDiskFile file = _disk.Open("/data/a", DiskFileMode.CreateNew);
        file.Allocate(8192);
        Assert.Throws<ArgumentOutOfRangeException>(() => file.Map(8193));
        using (file.Map(4096))
        {
            _disk.Rename("/data/a", "/data/b");
            Assert.Throws<UnauthorizedAccessException>(() => _disk.Delete("/data/b"));
            Assert.Throws<UnauthorizedAccessException>(() => file.SetLength(4096));
        }

        file.SetLength(4096);
        Assert.Throws<UnauthorizedAccessException>(() => _disk.Rename("/data/other", "/data/b"));
        _disk.Delete("/data/b");
        Assert.Throws<UnauthorizedAccessException>(() => _disk.Open("/data/b", DiskFileMode.CreateNew));
        file.Dispose();
        _disk.Rename("/data/other", "/data/b");
    }

    [Fact]
    public void Compact_WithAnOpenReader_TruncatesOnceItHasEnded()
    {
        using Store store = OpenMostlyEmpty();
        long before = store.Statistics.FileBytes;
        using (store.BeginRead())
        {
            Assert.False(store.Compact().IsFinished);
        }

        Assert.True(store.Compact().IsFinished);
        Assert.InRange(store.Statistics.FileBytes, 0, before / 4);
        StoreFixture.Fill(store, 10_000, 12_000, 300);
        StoreFixture.AssertHealthy(store);
    }

    [Fact]
    public void Compact_WhileAnotherStoreMapsTheFile_FailsNothing()
    {
        using Store store = OpenMostlyEmpty();
        long before = store.Statistics.FileBytes;
        using (StoreFixture.Open(_disk, readOnly: true, checks: false))
        {
            Assert.False(store.Compact().IsFinished);
            Assert.Equal(before, store.Statistics.FileBytes);
        }

        Assert.True(store.Compact().IsFinished);
        Assert.InRange(store.Statistics.FileBytes, 0, before / 4);
    }

    [Fact]
    public async Task Compact_WhileReadersComeAndGo_TheyNeverMissAKey()
    {
        using Store store = OpenMostlyEmpty();
        long before = store.Statistics.FileBytes;
        using var done = new CancellationTokenSource();
        Task reading = Task.Factory.StartNew(
            () =>
            {
                for (int i = 0; !done.IsCancellationRequested; i++)
                {
                    Assert.NotNull(StoreFixture.Get(store, StoreFixture.Key(i % KeptKeys)));
                    Thread.Yield();
                }
            },
            TaskCreationOptions.LongRunning);

        bool isFinished = SpinWait.SpinUntil(() => store.Compact().IsFinished, TimeSpan.FromMinutes(2));
        await done.CancelAsync();
        await reading;

        Assert.True(isFinished);
        Assert.InRange(store.Statistics.FileBytes, 0, before / 4);
    }

    private Store OpenMostlyEmpty()
    {
        Store store = StoreFixture.Open(_disk);
        StoreFixture.Fill(store, 0, 10_000, 300);
        using WriteTransaction transaction = store.BeginWrite();
        transaction.OpenTree(StoreFixture.TreeName).DeleteRange(StoreFixture.Key(KeptKeys), StoreFixture.Key(10_000));
        transaction.Commit(Durability.Flushed);
        return store;
    }
}
