using System.Text.RegularExpressions;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Mistakes with several journals or databases, after which data looks gone.</summary>
[Trait("Speed", "Slow")]
public sealed class MisplacedDataTests
{
    private static readonly QueueDefinition<string> Mail = new("mail");

    [Theory]
    [InlineData("options", 2)]
    [InlineData("WithJournal", 1)]
    public async Task SecondPlugin_ThatTakesTheDefaultUnasked_FailsTheStart(string how, int plugins)
    {
        await using var nodes = new TestNodes();

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartWithSecondAsync(nodes, how));

        Assert.Equal(plugins, Regex.Count(refusal.Message, @"\.harmony and \S+\.audit .*isDefaultPlugin: false"));
        Assert.False(Directory.Exists(Path.Combine(nodes.Root, "local")));
    }

    [Theory]
    [InlineData(HoconAddMode.Prepend)]
    [InlineData(HoconAddMode.Append)]
    public async Task OtherKindOfPlugin_ThatIsTheDefaultToo_FailsTheStart_InEitherOrder(HoconAddMode mode)
    {
        await using var nodes = new TestNodes();

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => nodes.StartAsync(akka => akka
            .WithHarmonyDb(nodes.In("local"))
            .WithHarmonyPersistence()
            .AddHocon("akka.persistence.journal.plugin = akka.persistence.journal.sql", mode)));

        Assert.Contains("are set as the default plugin", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("not the default", "harmony")]
    [InlineData("identifier", "harmony")]
    [InlineData("chosen", "audit")]
    public async Task SecondPlugin_IsTheDefault_OnlyIfItIsChosen(string how, string winner)
    {
        await using var nodes = new TestNodes();

        ActorSystem system = await StartWithSecondAsync(nodes, how);

        const string Section = "akka.persistence.journal";
        Assert.Equal($"{Section}.{winner}", system.Settings.Config.GetString($"{Section}.plugin"));
    }

    [Fact]
    public async Task Projection_ThatBeginsAQueueWhichAnotherDatabaseHas_WarnsOfItsWorker()
    {
        using var log = new RecordingLogger();
        await using var nodes = new TestNodes();
        ActorSystem system = await nodes.StartAsync(
            akka => WithTwo(akka, nodes).ConfigureLoggers(
                loggers => loggers.ClearLoggers().AddLoggerFactory().LogLevel = Akka.Event.LogLevel.WarningLevel),
            services => services.AddSingleton<ILoggerProvider>(log));
        await new HarmonyCollections(HarmonyDb.Connect(system)).Open(Mail).EnqueueAsync("before the split");
        await new Plugins(system, "billing").WriteAsync("invoice", 1, "issued");

        new HarmonyProjections(system).Start(new Chain("receipts")
        {
            Then = async (_, model, token) => await model.Open(Mail).EnqueueAsync("receipt", cancellationToken: token),
        });

        await Poll.UntilAsync("it warns", () => WarningsOf(log, "HarmonyWorkerOptions.Database").Length > 0);
        Assert.Matches("mail.*billing.*unnamed", Assert.Single(WarningsOf(log, "HarmonyWorkerOptions.Database")));
    }

    [Fact]
    public async Task Delivery_SettledInAnotherDatabase_NamesThatMistake_AndKeepsItsItem()
    {
        await using var nodes = new TestNodes();
        ActorSystem system = await nodes.StartAsync(akka => WithTwo(akka, nodes));
        HarmonyQueue<string> mail = new HarmonyCollections(HarmonyDb.Connect(system)).Open(Mail);
        var billing = new HarmonyCollections(HarmonyDb.Connect(system, "billing"));
        await mail.EnqueueAsync("receipt");
        Delivery<string> delivery = await mail.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync();
        Func<Task>[] mistakes =
        [
            () => billing.TransactAsync(async scope => await scope.Open(Mail).AckAsync(delivery)),
            async () => await billing.Open(Mail).AckAsync(delivery),
            async () => await billing.Open(Mail).RetryAsync(delivery),
            async () => await billing.Open(Mail).DeferAsync(delivery, TimeSpan.Zero),
        ];

        await Assert.AllAsync(mistakes, async call => Assert.Matches("another database", await ErrorOfAsync(call)));

        var same = new HarmonyCollections(HarmonyDb.Connect(system).WithTimeout(Plugins.Timeout));
        await same.Open(Mail).AckAsync(delivery);
        Assert.Matches("claimed again", await ErrorOfAsync(() => same.Open(Mail).AckAsync(delivery).AsTask()));

        static async Task<string> ErrorOfAsync(Func<Task> call) =>
            (await Assert.ThrowsAsync<DeliveryLostException>(call)).Message;
    }

    private static Task<ActorSystem> StartWithSecondAsync(TestNodes nodes, string how) => nodes.StartAsync(akka =>
    {
        akka.WithHarmonyDb(nodes.In("local")).WithHarmonyPersistence();
        return how switch
        {
            "options" => akka.WithHarmonyPersistence(new(identifier: "audit"), snapshotOptions: new(true, "audit")),
            "WithJournal" => akka.WithJournal(new HarmonyJournalOptions { Identifier = "audit" }),
            "not the default" => akka.WithHarmonyPersistence(new(false, "audit"), snapshotOptions: new(false, "audit")),
            "identifier" => akka.WithHarmonyPersistence(pluginIdentifier: "audit"),
            _ => akka.WithHarmonyPersistence(pluginIdentifier: "audit", isDefaultPlugin: true),
        };
    });

    private static AkkaConfigurationBuilder WithTwo(AkkaConfigurationBuilder akka, TestNodes nodes) => akka
        .WithHarmonyDb(nodes.In("orders"))
        .WithHarmonyDb(nodes.In("billing", name: "billing"))
        .WithHarmonyPersistence(pluginIdentifier: "billing", database: "billing");

    private static string[] WarningsOf(RecordingLogger log, string text) =>
    [
        .. from e in log.Events
           where e.Level == LogLevel.Warning && e.Text.Contains(text, StringComparison.Ordinal)
           select e.Text,
    ];
}
