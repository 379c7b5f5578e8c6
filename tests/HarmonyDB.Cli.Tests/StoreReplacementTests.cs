using HarmonyDB.Cli.Commands.StoreTools;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Storage.Files;
using Xunit;

namespace HarmonyDB.Cli.Tests;

public sealed class StoreReplacementTests : IDisposable
{
    private readonly SystemDisk _disk = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-store-").FullName;

    private string Target => Path.Combine(_folder, "a.backup");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Write_WhileAnotherWritesTheSame_IsRefusedAndLeavesItAlone()
    {
        await StoreReplacement.WriteAsync(_disk, Target, async temporary =>
        {
            await File.WriteAllTextAsync(temporary, "first");
            var refused = await Assert.ThrowsAsync<CommandException>(() => WriteAsync("second"));
            Assert.Equal(ExitCode.Failed, refused.ExitCode);
            return 0;
        });

        Assert.Equal("first", await File.ReadAllTextAsync(Target));
        AssertNothingElseIsLeft();
    }

    [Theory]
    [InlineData(false, "precious")]
    [InlineData(true, "new")]
    public async Task Write_TargetMadeMeanwhile_IsReplacedOnlyOnRequest(bool replaces, string content)
    {
        var writing = StoreReplacement.WriteAsync(
            _disk,
            Target,
            async temporary =>
            {
                await File.WriteAllTextAsync(temporary, "new");
                await File.WriteAllTextAsync(Target, "precious");
                return 0;
            },
            replaces);
        var refused = await Record.ExceptionAsync(() => writing);

        Assert.Equal(replaces, refused is null);
        Assert.Equal(content, await File.ReadAllTextAsync(Target));
        AssertNothingElseIsLeft();
    }

    private Task<int> WriteAsync(string text) => StoreReplacement.WriteAsync(_disk, Target, async temporary =>
    {
        await File.WriteAllTextAsync(temporary, text);
        return 0;
    });

    private void AssertNothingElseIsLeft()
    {
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal([Target], Directory.GetFiles(_folder));
        }
    }
}
