using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;
using Microsoft.Extensions.Time.Testing;
using Xunit;
using static HarmonyDB.Tests.DataFolder.FolderFixture;

namespace HarmonyDB.Tests.DataFolder;

public sealed class DiskProbeTests
{
    [Theory]
    [InlineData(DiskOperationKind.Write, DiskFault.DiskFull, false)]
    [InlineData(DiskOperationKind.Write, DiskFault.DeviceError, true)]
    [InlineData(DiskOperationKind.Flush, DiskFault.DeviceError, true)]
    public async Task FailedDisk_IsAProblem_AndAFullOneIsNot(DiskOperationKind kind, DiskFault fault, bool isProblem)
    {
        using SimulatedDisk disk = Member();
        var probe = new DiskProbe(() => disk, DataDirectory, new FakeTimeProvider());
        Assert.Null(await probe.FindProblemAsync(default));

        disk.InjectFault(kind, 1, fault);

        Assert.Equal(isProblem, await probe.FindProblemAsync(default) is not null);
    }

    [Fact]
    public async Task StalledDisk_IsAProblemUntilItResponds()
    {
        using SimulatedDisk disk = Member();
        var time = new FakeTimeProvider();
        var responds = new TaskCompletionSource<Disk>();
        var probe = new DiskProbe(() => responds.Task.Result, DataDirectory, time);

        Task<string?> stalled = probe.FindProblemAsync(default);
        time.Advance(DiskProbe.Timeout);
        Assert.Contains("stalled", await stalled, StringComparison.Ordinal);

        responds.SetResult(disk);
        Assert.Null(await probe.FindProblemAsync(default));
    }
}
