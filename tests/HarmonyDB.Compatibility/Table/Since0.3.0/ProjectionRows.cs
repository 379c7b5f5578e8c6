using Akka.Hosting;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>Read models.</summary>
internal sealed class ProjectionRows() : AkkaRowSet("0.3.0")
{
    private static readonly DictionaryDefinition<string, Holder<string>> Titles = new("titles");
    private static readonly CounterDefinition Pages = new("pages");

    private HarmonyProjections Projections => Services.GetRequiredService<HarmonyProjections>();

    public override void Configure(AkkaConfigurationBuilder akka) => akka.WithHarmonyProjection<Catalog>();

    public override IEnumerable<Row> Rows()
    {
        ICollectionScope model = Projections.ReadModel("catalog");
        yield return new("projection/continues", () => ProjectAsync("pages", Emma), async () =>
        {
            await ProjectAsync("pages", Emma with { Pages = 6 });
            long pages = await model.Open(Pages).GetAsync();
            await ProjectAsync("pages", Emma with { Pages = -6 });
            return pages;
        });
        yield return Title("entry", model.Open(Titles));
        yield return Title("cut-text", model.Open(Titles));
        yield return Title("injected-collections", Services.GetRequiredService<HarmonyCollections>().Open(Titles));
    }

    private Row Title(string name, HarmonyDictionary<string, Holder<string>> titles)
    {
        return new($"projection/{name}", StoreAsync, async () => (await titles.TryGetAsync(name)).Value);

        async Task StoreAsync()
        {
            await ProjectAsync(name, Emma);
            if (!await titles.ContainsKeyAsync(name))
            {
                throw new KeyNotFoundException("The projection has parked the event.");
            }
        }
    }

    private async Task ProjectAsync(string stream, Book book)
    {
        await AskDiaryAsync(stream, book);
        await Projections.WaitAsync("catalog");
    }

    internal sealed class Catalog : ReadModelProjection
    {
        private readonly IServiceProvider _services;

        public Catalog(IServiceProvider services)
            : base("catalog")
        {
            _services = services;

            // A write that a release refuses must not stall the other rows.
            ParkAfterAttempts = 1;
        }

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            switch (envelope.PersistenceId, envelope.Event)
            {
                case ("pages", Book book):
                    await model.Open(Pages).AddAsync(book.Pages, cancellationToken);
                    break;
                case ("entry", Book book):
                    await SetAsync(model.Open(Titles), book.Title);
                    break;
                case ("cut-text", _):
                    await SetAsync(model.Open(Titles), CutText);
                    break;
                case ("injected-collections", Book book):
                    await SetAsync(_services.GetRequiredService<HarmonyCollections>().Open(Titles), book.Title);
                    break;
            }

            ValueTask SetAsync(HarmonyDictionary<string, Holder<string>> titles, string title) =>
                titles.SetAsync(envelope.PersistenceId, Held(title), cancellationToken: cancellationToken);
        }
    }
}
