using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Server;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary><c>--database</c> and <c>harmony databases</c>.</summary>
public sealed class DatabaseOptionTests
{
    [Fact]
    public async Task Command_GoesToThePortThatTheNodeLists()
    {
        await using var cluster = await TestCluster.StartAsync(new() { Members = 1, Databases = ["orders"] });
        IHarmonyDb orders = HarmonyDb.Connect(cluster["n1"].System, "orders");
        await using var second = await HarmonyServer.StartAsync(orders, new() { Port = 0 });
        await using var first = await HarmonyServer.StartAsync(cluster["n1"].Database, new()
        {
            Port = 0,
            Databases = () =>
                [new() { Name = "orders", Urls = { $"http://0.0.0.0:{second.Url.Port}" } }, new() { Name = "hidden" }],
        });
        string[] node = ["--endpoints", $"{first.Url}", "--timeout", "30s"];

        Assert.Equal(ExitCode.Success, (await RunAsync(["put", "k", "v", "--database", "orders", .. node])).ExitCode);

        Assert.NotNull(await orders.GetAsync("k"u8.ToArray()));
        Assert.Matches($"orders.+http://127.0.0.1:{second.Url.Port}", (await RunAsync(["databases", .. node])).Output);
        Assert.Matches("only orders, hidden", (await RunAsync(["status", "--database", "order", .. node])).Error);
        Assert.Matches("no client port", (await RunAsync(["status", "--database", "hidden", .. node])).Error);
    }

    [Fact]
    public async Task File_WithNamedDatabases_SelectsAnArchive_AndWarnsAServer()
    {
        using var folder = new TemporaryFolder();
        string file = folder.File("app.conf");
        await File.WriteAllTextAsync(file, $$"""
            harmony.databases.orders.archive { url = {{HoconPath.Quote(folder.File("its-own"))}}, unencrypted = on }
            """);

        Assert.Matches("its-own", (await RunAsync("archive", "verify", "-c", file, "--database", "orders")).Error);
        Assert.Matches("no section", (await RunAsync("archive", "status", "-c", file, "--database", "x")).Error);
        Assert.Matches("--database selects one of: orders", (await RunAsync("archive", "status", "-c", file)).Error);
        Assert.Matches("harmony.databases is ignored", (await RunAsync("config", "check", "-c", file)).Error);
    }

    private static async Task<CommandRun> RunAsync(params string[] arguments)
    {
        var run = new CommandRun { UsesSockets = true };
        await run.RunAsync(arguments);
        return run;
    }
}
