using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Faults.Platform;

[Trait("Speed", "Slow")]
public sealed class PlatformTests : IDisposable
{
    private const int Aborted = 134;

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-platform-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task N8_Lock_RuntimeWasToldNotToLockFiles_KeepsASecondProcessOut()
    {
        using var first = Start(PlatformCases.HoldLock, locksFiles: false);
        Assert.Equal(PlatformCases.Held, await first.Output.ReadLineAsync());

        using (var second = Start(PlatformCases.HoldLock, locksFiles: false))
        {
            second.CloseInput();
            Assert.Equal(PlatformCases.Refused, await second.Output.ReadLineAsync());
            await second.EndedAsync();
        }

        first.CloseInput();
        await first.EndedAsync();
        using var third = Start(PlatformCases.HoldLock, locksFiles: false);
        Assert.Equal(PlatformCases.Held, await third.Output.ReadLineAsync());
        third.CloseInput();
        await third.EndedAsync();
    }

    [Fact]
    public async Task N6_ReaderOfADisposedStore_GoesOnAndIsRefusedOnceItIsDisposedItself()
    {
        using var process = Start(PlatformCases.ReadAfterEnd);
        Assert.Equal(PlatformCases.Refused, await process.Output.ReadLineAsync());
        await process.EndedAsync();
        Assert.Equal(0, process.ExitCode);
    }

    [SkippableFact]
    public async Task N6_StoreFileThatIsCutShortUnderItsMapping_EndsTheProcessAndGivesNoAnswer()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs Linux's SIGBUS for a truncated mapping.");
        }

        using var process = Start(PlatformCases.ReadCutFile);
        Assert.Equal("", await process.Output.ReadToEndAsync());
        await process.EndedAsync();
        Assert.Equal(Aborted, process.ExitCode);
    }

    [SkippableFact]
    public async Task ProcessWithTooManyOpenFiles_WaitsForOthersToClose_AndTheDiskHasNotFailed()
    {
        if (OperatingSystem.IsWindows())
        {
            throw new SkipException("Needs ulimit.");
        }

        using var process = Start(PlatformCases.OutOfDescriptors, openFilesMaximum: 400);
        Assert.Equal($"ready\n{PlatformCases.Refused}\n", await process.Output.ReadToEndAsync());
        await process.EndedAsync();
        Assert.Equal(0, process.ExitCode);
    }

    private ChildProcess Start(string name, bool locksFiles = true, int? openFilesMaximum = null)
    {
        string[] limit =
            openFilesMaximum is null ? [] : ["/bin/sh", "-c", $"ulimit -n {openFilesMaximum}; exec \"$@\"", "sh"];
        string program = Path.Combine(AppContext.BaseDirectory, "HarmonyDB.Faults.dll");
        return new ChildProcess(
            [.. limit, "dotnet", "exec", program, PlatformCases.Verb, "--case", name, "--folder", _folder],
            new() { Environment = { ["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = locksFiles ? "0" : "1" } });
    }
}
