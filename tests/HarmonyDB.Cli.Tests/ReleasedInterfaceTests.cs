using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Scripts and configuration files written for a release must keep working. Additions need no entry.</summary>
public sealed class ReleasedInterfaceTests
{
    [Fact]
    public void EveryReleasedCommandAndOption_StillExists()
    {
        var commandLine = new HarmonyCommandLine(CommandHost.System());
        var missing =
            from line in Released("commands.txt")
            let parts = line.Split(':')
            let command = Find(commandLine.Root, parts[0].Split(' ').Skip(1))
            let accepted = command is null ? [] : commandLine.OptionsOf(command).SelectMany(Names).ToArray()
            from option in parts[1].Split(' ', StringSplitOptions.RemoveEmptyEntries).Except(accepted)
            select $"{parts[0]} {option}";

        Assert.Empty(missing);
    }

    [Fact]
    public void EveryReleasedSetting_StillExists() =>
        Assert.All(Released("settings.txt"), setting => Assert.True(HarmonyConfig.Reference.HasPath(setting)));

    private static IEnumerable<string> Released(string file) =>
        File.ReadAllLines(Path.Combine(AppContext.BaseDirectory, "Released", file))
            .Where(line => !line.StartsWith('#'));

    private static IEnumerable<string> Names(Option option) => option.Aliases.Append(option.Name);

    private static Command? Find(Command? root, IEnumerable<string> path) => path.Aggregate(
        root, (parent, name) => parent?.Subcommands.FirstOrDefault(c => c.Name == name || c.Aliases.Contains(name)));
}
