using System.IO.Enumeration;
using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>Data directories on the real disk.</summary>
public sealed class SystemFolderTests : IDisposable
{
    private const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private readonly TemporaryFolder _folder = new();

    private string Data => _folder.File("data");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Open_NewFolder_IsMadeForItsOwnerAloneAndOpensAgain()
    {
        Guid birthId;
        using (NodeFiles files = Open(Data))
        {
            birthId = files.Identity.BirthId;
            files.Close();
        }

        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(Owner, File.GetUnixFileMode(Data));
        }

        using NodeFiles again = Open(Data);
        Assert.Equal(birthId, again.Identity.BirthId);
    }

    [Fact]
    public void Open_OwnFolder_HidesEachOfItsFilesFromGit()
    {
        // As a crash can leave it.
        string path = _folder.Write("data/.gitignore", "");

        Open(Data).Dispose();

        bool IsIgnored(string name) =>
            File.ReadLines(path).Any(line => FileSystemName.MatchesSimpleExpression(line, $"/{name}"));
        Assert.All(Directory.GetFileSystemEntries(Data), file => Assert.True(IsIgnored(Path.GetFileName(file))));
        Assert.False(IsIgnored("Program.cs"));
    }

    [Theory]
    [InlineData("Program.cs", null)]
    [InlineData(".git/HEAD", null)]
    [InlineData(".gitignore", "mine")]
    public void Open_FolderOfTheUser_LeavesGitAlone(string name, string? expected)
    {
        _folder.Write($"data/{name}", "mine");

        Open(Data).Dispose();

        string path = Path.Combine(Data, ".gitignore");
        Assert.Equal(expected, File.Exists(path) ? File.ReadAllText(path) : null);
    }

    [Fact]
    public void Restore_FolderWithOnlyAGitIgnore_CountsAsEmpty()
    {
        string path = _folder.Write("data/.gitignore", "mine");

        new RestoreTarget(new SystemDisk(), Data).Dispose();

        Assert.Equal("mine", File.ReadAllText(path));
    }

    [Fact]
    public void Open_FolderInUse_IsRefusedUntilItIsFree()
    {
        using (Open(Data))
        {
            Assert.Throws<FileLockedException>(() => Open(Data));
        }

        Open(Data).Dispose();
    }

    [SkippableTheory]
    [InlineData(UnixFileMode.OtherRead)]
    [InlineData(UnixFileMode.OtherWrite)]
    [InlineData(UnixFileMode.OtherExecute)]
    [InlineData(UnixFileMode.GroupRead)]
    [InlineData(UnixFileMode.GroupWrite)]
    [InlineData(UnixFileMode.GroupExecute)]
    public void S17_Open_FolderThatOthersCanEnterOrChange_OpensWithAWarning(UnixFileMode others)
    {
        if (OperatingSystem.IsWindows())
        {
            throw new SkipException("Needs Unix file modes.");
        }

        Directory.CreateDirectory(Data, Owner);
        File.SetUnixFileMode(Data, Owner | others);
        Assert.Contains($"chmod 700 '{Data}'", Assert.Single(WarningsOfOpening()), StringComparison.Ordinal);
        Assert.Equal(Owner | others, File.GetUnixFileMode(Data));
        File.SetUnixFileMode(Data, Owner);
        Assert.Empty(WarningsOfOpening());
    }

    [SkippableFact]
    public void Refusal34_Open_FolderOfAnotherUser_IsRefusedUnlessShared()
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            throw new SkipException("Needs root on Linux, to give a directory away.");
        }

        Directory.CreateDirectory(Data, Owner);
        using (var chown = System.Diagnostics.Process.Start("chown", ["12345", Data]))
        {
            chown.WaitForExit();
            Assert.Equal(0, chown.ExitCode);
        }

        AssertRefused(Data, "belongs to user 12345, but this node runs as user 0");
        AssertRefused(Data, $"chown -R 0 '{Data}'");
        Assert.Empty(Directory.GetFileSystemEntries(Data));

        // As Kubernetes' fsGroup leaves a volume.
        File.SetUnixFileMode(Data, (UnixFileMode)Convert.ToInt32("2770", 8));
        Assert.Contains("mode 2770", Assert.Single(WarningsOfOpening()), StringComparison.Ordinal);
    }

    [Fact]
    public void Open_Folder_LeavesNothingOfTheSelfTest()
    {
        Open(Data).Dispose();
        Assert.DoesNotContain(
            Directory.GetFiles(Data), f => f.EndsWith(DiskSelfTest.ProbeName, StringComparison.Ordinal));
        Assert.NotEqual("unknown", new SystemDisk().FileSystemOf(Data));
    }

    [Fact]
    public void Open_FileWhereTheFolderShouldBe_IsRefusedAndLeftAlone()
    {
        File.WriteAllText(Data, "mine");
        AssertRefused(Data, $"'{Data}' is a file");
        AssertRefused(Path.Combine(Data, "below"), $"'{Data}' is a file");
        Assert.Equal("mine", File.ReadAllText(Data));
    }

    [SkippableFact]
    public void Open_PlaceWhereNothingCanBeMade_IsRefused()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs /proc.");
        }

        AssertRefused("/proc/harmony-test", "cannot be used");
    }

    [SkippableFact]
    public void Open_FolderThatCannotBeRead_IsRefused()
    {
        if (OperatingSystem.IsWindows() || Environment.IsPrivilegedProcess)
        {
            throw new SkipException("Needs Unix file modes and a user other than root, who can read everything.");
        }

        Directory.CreateDirectory(Data, UnixFileMode.UserExecute);
        try
        {
            AssertRefused(Data, "cannot be used");
        }
        finally
        {
            File.SetUnixFileMode(Data, Owner);
        }
    }

    private static NodeFiles Open(string directory) =>
        DirectoryOpener.Open(
            FolderFixture.SettingsWith($"harmony.data-dir = {HoconPath.Quote(directory)}"),
            new SystemDisk(),
            Guid.NewGuid);

    private static void AssertRefused(string directory, string why) =>
        Assert.Contains(
            why, Assert.Throws<DataFolderException>(() => Open(directory)).Message, StringComparison.Ordinal);

    private List<string> WarningsOfOpening()
    {
        var warnings = new List<string>();
        DirectoryChecks.CheckAccess(new SystemDisk(), Data, warnings.Add);
        Open(Data).Dispose();
        return warnings;
    }
}
