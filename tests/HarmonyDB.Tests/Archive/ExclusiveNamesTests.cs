using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Archive;

/// <summary>A share without hard links, such as Azure Files over SMB.</summary>
public sealed class ExclusiveNamesTests : IDisposable
{
    private const int NotSupported = 95;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [SkippableFact]
    public void WithoutHardLinks_OnlyTheFirstWriterGetsTheName()
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "The error numbers are those of Linux.");

        Assert.True(Publish("first", ExclusiveNames.Rename));
        Assert.False(Publish("second", ExclusiveNames.Rename));

        Assert.Equal("first", File.ReadAllText(_folder.File("catalog")));
    }

    [Fact]
    public void WithoutExclusiveRenamesEither_TheArchiveIsRefused() => Assert.False(
        Assert.Throws<ArchiveStoreException>(() => Publish("first", (_, _) => NotSupported)).IsTransient);

    private bool Publish(string writer, Func<string, string, int> rename)
    {
        File.WriteAllText(_folder.File(writer), writer);
        return ExclusiveNames.TryPublish(_folder.File(writer), _folder.File("catalog"), (_, _) => NotSupported, rename);
    }
}
