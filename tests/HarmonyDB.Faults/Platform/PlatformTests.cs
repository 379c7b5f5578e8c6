using System.Diagnostics;
using Xunit;

namespace HarmonyDB.Faults.Platform;

public sealed class PlatformTests : IDisposable
{
    private const int Aborted = 134;

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-platform-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task N8_Lock_RuntimeWasToldNotToLockFiles_KeepsASecondProcessOut()
    {
        using var first = Start(PlatformCases.HoldLock, locksFiles: false);
        Assert.Equal(PlatformCases.Held, await first.StandardOutput.ReadLineAsync());

        using (var second = Start(PlatformCases.HoldLock, locksFiles: false))
        {
            second.StandardInput.Close();
            Assert.Equal(PlatformCases.Refused, await second.StandardOutput.ReadLineAsync());
            await second.WaitForExitAsync();
        }

        first.StandardInput.Close();
        await first.WaitForExitAsync();
        using var third = Start(PlatformCases.HoldLock, locksFiles: false);
        Assert.Equal(PlatformCases.Held, await third.StandardOutput.ReadLineAsync());
        third.StandardInput.Close();
        await third.WaitForExitAsync();
    }

    [Fact]
    public async Task N6_ReaderOfADisposedStore_GoesOnAndIsRefusedOnceItIsDisposedItself()
    {
        using var process = Start(PlatformCases.ReadAfterEnd);
        Assert.Equal(PlatformCases.Refused, await process.StandardOutput.ReadLineAsync());
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }

    [Fact]
    public async Task N6_StoreFileThatIsCutShortUnderItsMapping_EndsTheProcessAndGivesNoAnswer()
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        using var process = Start(PlatformCases.ReadCutFile);
        Assert.Equal("", await process.StandardOutput.ReadToEndAsync());
        await process.WaitForExitAsync();
        Assert.Equal(Aborted, process.ExitCode);
    }

    [Fact]
    public async Task ProcessWithTooManyOpenFiles_WaitsForOthersToClose_AndTheDiskHasNotFailed()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        using var process = Start(PlatformCases.OutOfDescriptors, openFilesMaximum: 400);
        Assert.Equal($"ready\n{PlatformCases.Refused}\n", await process.StandardOutput.ReadToEndAsync());
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }

    private Process Start(string name, bool locksFiles = true, int? openFilesMaximum = null)
    {
        string[] arguments = ["exec", Path.Combine(AppContext.BaseDirectory, "HarmonyDB.Faults.dll"), PlatformCases.Verb, "--case", name, "--folder", _folder];
        var start = new ProcessStartInfo(
            openFilesMaximum is null ? "dotnet" : "/bin/sh",
            openFilesMaximum is null ? arguments : ["-c", $"ulimit -n {openFilesMaximum}; exec dotnet \"$@\"", "sh", .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["DOTNET_SYSTEM_IO_DISABLEFILELOCKING"] = locksFiles ? "0" : "1";
        var process = Process.Start(start)!;
        process.ErrorDataReceived += (_, _) => { };
        process.BeginErrorReadLine();
        return process;
    }
}
