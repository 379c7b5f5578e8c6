using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

[Trait("Speed", "Slow")]
public sealed class StoreScrubTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly FakeTimeProvider _time = new();
    private readonly SimulatedDisk _disk = new();
    private NodeFiles _files;

    public StoreScrubTests()
    {
        _files = Open(_disk);
        using WriteTransaction write = _files.Store.BeginWrite();
        TreeWriter tree = write.OpenTree("z"u8);
        for (int i = 0; i < 4000; i++)
        {
            tree.Put([(byte)(i >> 8), (byte)i], Enumerable.Repeat((byte)(i / 16), 900).ToArray());
        }

        write.Commit(Durability.Flushed);
    }

    public void Dispose()
    {
        _files.Dispose();
        _disk.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Pass_ResumesAfterARestart_AndTheNextBeginsAfterAnIntervalOrACrash(bool crashes)
    {
        if (crashes)
        {
            // A simulated file never has the mark of a clean close.
            _files.Dispose();
            _files = Open(_disk);
        }

        await TickUntilAsync(Create(), () => !ScrubProgress.Read(_folder.FullPath).Key.IsEmpty);
        int early = Read(_disk, StorePath).AsSpan().IndexOf(Enumerable.Repeat((byte)3, 900).ToArray());
        Assert.True(_disk.TryChangeOnDevice(StorePath, early / 512, new byte[512]));

        StoreScrub restarted = Create();
        await Poll.UntilAsync("the pass has ended", () =>
        {
            // After a crash, the tick that ends this pass begins the next one on another thread.
            Assert.Null(_files.Findings.Damage);
            restarted.Tick();
            return restarted.AgeSeconds == 0;
        });
        _time.Advance(TimeSpan.FromDays(crashes ? 0 : 1));

        Assert.Equal(crashes ? 0 : 86_400, Create().AgeSeconds);
        Assert.True(crashes || _files.Findings.Damage is null);
        await TickUntilAsync(restarted, () => _files.Findings.Damage is not null);
    }

    [Theory]
    [InlineData("harmony.hash-check.scan-max-bytes = 1MiB")]
    [InlineData("harmony.hash-check.enabled = off")]
    public void Settings_CanExcludeAStore(string settings)
    {
        StoreScrub scrub = Create(settings);
        scrub.Tick();

        Assert.Null(scrub.AgeSeconds);
        Assert.Equal((4L << 30, long.MaxValue), (Settings.HashCheck.ScanMaxBytes, Settings.HashCheck.ScrubMaxBytes));
    }

    [Theory]
    [InlineData("")]
    [InlineData("\0\0\0")]
    [InlineData("12:zz:")]
    [InlineData("99999999999999999999::")]
    public async Task UnreadableProgress_BeginsAPass(string text)
    {
        await File.WriteAllTextAsync(_folder.File("store.hdb.scrub"), text);
        StoreScrub scrub = Create();

        await TickUntilAsync(scrub, () => scrub.AgeSeconds == 0);

        Assert.Equal(_time.GetUtcNow().ToUnixTimeSeconds(), ScrubProgress.Read(_folder.FullPath).FinishedAt);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    public void Scrub_RewritesMetadata(int part, bool isUnreadable)
    {
        using IDiskFile file = _disk.Open(StorePath, DiskFileMode.ReadOnly);
        long page = part < 2 ? part : (long)RecoveredMetas.Read(file).Newest.MapRoot;
        _disk.FlipBits(StorePath, (page * 4096) + 40, 1);
        if (isUnreadable)
        {
            _disk.MakeUnreadable(StorePath, (page * 8) + 7);
        }

        Assert.False(_files.Store.IsMetadataIntact());
        new ScrubPass(_files, _files.Store.RewriteMetadata).Step(1);

        Assert.True(_files.Store.IsMetadataIntact());
        Assert.True(StoreFileCheck.Run(StorePath, _disk).IsHealthy);
    }

    private static Task TickUntilAsync(StoreScrub scrub, Func<bool> condition) => Poll.UntilAsync("it is done", () =>
    {
        scrub.Tick();
        return condition();
    });

    private StoreScrub Create(string settings = "") =>
        new(_files, _folder.FullPath, SettingsWith(settings).HashCheck, _time, CancellationToken.None);
}
