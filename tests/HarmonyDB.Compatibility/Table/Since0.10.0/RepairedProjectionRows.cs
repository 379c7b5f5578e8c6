using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Repairs that reach projections. A projection, its tag and its stream have the name of their row.</summary>
internal sealed class RepairedProjectionRows() : AkkaRowSet("0.10.0")
{
    private const string Journal = "projected";
    private const string Plugin = $"akka.persistence.journal.{Journal}";

    private static readonly string[] Names = ["passed", "dismissed", "behind", "rewritten"];
    private static readonly ListDefinition<string> Titles = new("titles");
    private static readonly RepairOptions Why = new("a faulty build") { Operator = "Ines" };

    private HarmonyProjections Projections => Services.GetRequiredService<HarmonyProjections>();

    private JournalRepairs Repairs => new(Db, Journal);

    public override void Configure(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyPersistence(
            new HarmonyJournalOptions(false, Journal) { JournalName = Journal },
            new HarmonySnapshotOptions(false, Journal) { JournalName = Journal });
        Array.ForEach(Names, name => akka.WithHarmonyProjection(_ => new Listing(name)));
    }

    public override IEnumerable<Row> Rows()
    {
        yield return Projected("passed", () => SkipAsync("passed", 2));
        yield return Projected("dismissed", async () =>
        {
            await SkipAsync("dismissed", 2);
            await new ProjectionCatalog(Db).DismissRepairsAsync(await Projections.StatusAsync("dismissed"));
        });
        yield return Projected("behind", async () =>
        {
            await Projections.SetPausedAsync("behind", true);
            await AppendAsync("behind", "Ulysses", "Walden");
            await SkipAsync("behind", 3);
            await Projections.SetPausedAsync("behind", false);
        });
        yield return Projected(
            "rewritten", () => Repairs.RewriteAsync("retag", "rewritten", old => new(old.Data) { Tags = [] }, Why));
    }

    // The projection has handled two events before the repair.
    private Row Projected(string name, Func<Task> repair)
    {
        return new($"repaired-projection/{name}", StoreAsync, async () =>
        {
            await Projections.WaitAsync(name);
            ProjectionStatus status = await Projections.StatusAsync(name);
            long first = (await Repairs.ReadAsync(name, 1))!.Position;
            return (
                await Projections.ReadModel(name).Open(Titles).RangeAsync().ToListAsync(),
                status.RepairedEvents,
                status.RepairedPosition - first);
        });

        async Task StoreAsync()
        {
            await AppendAsync(name, "Kim", "Emma");
            await Projections.WaitAsync(name);
            await repair();
        }
    }

    private async Task SkipAsync(string stream, long sequenceNumber) =>
        await Repairs.SkipAsync((await Repairs.ReadAsync(stream, sequenceNumber))!, Why);

    private Task AppendAsync(string stream, params string[] titles) =>
        Services.GetRequiredService<HarmonyCollections>().TransactAsync(async scope =>
        {
            TransactionEvents events = new HarmonyEvents(Services.GetRequiredService<ActorSystem>(), Plugin).In(scope);
            foreach (string title in titles)
            {
                await events.AppendAsync(stream, new Tagged(title, [stream]));
            }
        });

    internal sealed class Listing : ReadModelProjection
    {
        public Listing(string name)
            : base(name) => (JournalPluginId, Tag) = (Plugin, name);

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken) =>
            await model.Open(Titles).AddLastAsync((string)envelope.Event, cancellationToken);
    }
}
