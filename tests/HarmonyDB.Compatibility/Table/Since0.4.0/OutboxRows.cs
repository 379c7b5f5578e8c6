using Akka.Hosting;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>A projection that fills a queue.</summary>
internal sealed class OutboxRows() : AkkaRowSet("0.4.0")
{
    private static readonly QueueDefinition<int> Letters = new("letters");

    private HarmonyProjections Projections => Services.GetRequiredService<HarmonyProjections>();

    public override void Configure(AkkaConfigurationBuilder akka) => akka.WithHarmonyProjection<Mailroom>();

    public override IEnumerable<Row> Rows()
    {
        HarmonyQueue<int> letters = Services.GetRequiredService<HarmonyCollections>().Open(Letters);
        yield return new("outbox/rebuild-and-continue", RemindAsync, async () =>
        {
            Delivery<int> letter = await letters.ReceiveAsync(TimeSpan.FromHours(1)).FirstAsync();
            await letters.AckAsync(letter);
            await Projections.DropAsync("mailroom", 1);
            await Projections.WaitAsync("mailroom");
            long afterRebuild = await letters.CountAsync();
            await RemindAsync();
            return (letter.Item, afterRebuild, await letters.CountAsync());
        });
    }

    private async Task RemindAsync()
    {
        await AskDiaryAsync("overdue", new Overdue(14));
        await Projections.WaitAsync("mailroom");
    }

    internal sealed class Mailroom() : ReadModelProjection("mailroom")
    {
        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            if (envelope.Event is Overdue overdue)
            {
                await model.Open(Letters).EnqueueAsync(overdue.Days, cancellationToken: cancellationToken);
            }
        }
    }
}
