using System.Text;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The new forms are written from cluster version 10 on, and never before.</summary>
[Trait("Speed", "Slow")]
public sealed class FormUpgradeTests
{
    private static readonly DictionaryDefinition<string, Choice> Choices = new("choices");
    private static readonly Choice Friday = new(DayOfWeek.Friday);

    [Fact]
    public void NewForms_BelongToVersion10() => Assert.Equal(ClusterVersion.V10, ValueForms.NewSince);

    [Fact]
    public async Task BelowVersion10_OnlyWhatTheLastReleaseReadsIsWritten()
    {
        await using var nodes = new TestNodes();
        ReleasedArchive.Extract("0.10.0", nodes.Root);
        string url = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        ActorSystem member = await nodes.StartAsync(akka => akka.WithEtcdApi(url)
            .WithHarmonyDb(nodes.In("stopped", "cluster.auto-upgrade = off")).WithHarmonyCollections()
                .WithHarmonyPersistence());
        var database = HarmonyDb.Get(member);
        var embedded = nodes.HostOf(member).Services.GetRequiredService<HarmonyCollections>();
        var plugins = new Plugins(member);
        IActorRef actor = plugins.Start("choices");
        var chain = Enumerable.Range(0, 70).Aggregate(Friday, (inner, _) => Friday with { Next = inner });

        await actor.PersistAsync(Friday);
        await Assert.ThrowsAsync<NotSupportedException>(() => actor.PersistAsync(Friday with { WantsMail = false }));
        await Assert.ThrowsAsync<NotSupportedException>(
            async () => await embedded.Open(Choices).SetAsync("deep", chain));
        Assert.Contains("\"Day\":5", await StoreAsync(embedded, database));

        await database.FinalizeUpgradeAsync();
        await Poll.UntilAsync(
            "names are written", async () => (await StoreAsync(embedded, database)).Contains("Friday"));
        await actor.PersistAsync(Friday with { WantsMail = false });
        await embedded.Open(Choices).SetAsync("deep", chain);

        Assert.Equal([Friday, Friday with { WantsMail = false }], await plugins.PayloadsAsync("choices"));
        Assert.Equal([SerializerIds.AkkaJson, SerializerIds.PlainJson], await FormsAsync(plugins));
    }

    [Theory]
    [InlineData("embedded")]
    [InlineData("connected")]
    [InlineData("client")]
    public async Task FirstWrite_OfAProcess_HasTheNewForm(string way)
    {
        await using var nodes = new TestNodes { IsConnected = way != "embedded" };
        Action<HarmonyDbOptions> options = await nodes.DatabaseAsync("data");
        using HarmonyDbClient? client =
            way == "client" ? new(EtcdClientOptions.Parse(ApplicationLogin.For(nodes.ServerUrl!))) : null;
        var plugins = new Plugins(await nodes.StartAsync(akka => akka.WithHarmonyDb(options).WithHarmonyPersistence()));
        IHarmonyDb database = client ?? HarmonyDb.Connect(plugins.System);

        Task<long> persisted = plugins.Start("choices").PersistAsync(Friday);
        Assert.Contains("Friday", await StoreAsync(new HarmonyCollections(database), database));

        await persisted;
        Assert.Equal([SerializerIds.PlainJson], await FormsAsync(plugins));
    }

    private static async Task<string> StoreAsync(HarmonyCollections collections, IHarmonyDb database)
    {
        await collections.Open(Choices).SetAsync("a", Friday);
        byte[] key = new CollectionKeys(CollectionKeys.Root, Choices.Name).Entry(KeyEncoding.Encode("a"));
        return Encoding.UTF8.GetString((await database.GetAsync(key))!.Value.Span);
    }

    private static async Task<List<int>> FormsAsync(Plugins plugins) => await plugins.Streams
        .ReadAsync(new() { Stream = "choices" }).SelectMany(page => page)
        .Select(stored => StoredPayload.Decode(stored.Data).SerializerId).ToListAsync();

    public sealed record Choice(DayOfWeek Day)
    {
        public bool WantsMail { get; init; } = true;

        public Choice? Next { get; init; }
    }
}
