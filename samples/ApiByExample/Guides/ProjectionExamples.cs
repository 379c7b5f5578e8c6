using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace Guides;

/// <summary>Examples of docs/guide/projections.md.</summary>
internal static class ProjectionExamples
{
    public static void SetUp(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb().WithHarmonyPersistence().WithHarmonyProjection<Balances>();
    }

    public static async Task ReadAsync(HarmonyProjections projections, CancellationTokenSource deadline)
    {
        await projections.WaitAsync("balances", deadline.Token);
        (_, long balance) = await projections.ReadModel("balances").Open(Balances.ByAccount).TryGetAsync("alice");
    }

    public static void Outbox(AkkaConfigurationBuilder akka, IServiceCollection services)
    {
        services.AddHarmonyWorker<Deposited, Mailer>(Receipts.Mail);
        akka.WithHarmonyProjection<Receipts>();
    }

    public sealed class Balances : ReadModelProjection
    {
        public static readonly DictionaryDefinition<string, long> ByAccount = new("by-account");

        public Balances() : base("balances") => Tag = "account";

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken token)
        {
            if (envelope.Event is Deposited deposited)
            {
                var balances = model.Open(ByAccount);
                (_, long balance) = await balances.TryGetAsync(deposited.Account, token);
                await balances.SetAsync(deposited.Account, balance + deposited.Amount, cancellationToken: token);
            }
        }
    }

    public sealed class Receipts(HarmonyReminders reminders) : ReadModelProjection("receipts")
    {
        public static readonly QueueDefinition<Deposited> Mail = new("mail");

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken token)
        {
            if (envelope.Event is Deposited deposited)
            {
                await model.Open(Mail).EnqueueAsync(deposited, cancellationToken: token);
                await reminders.ForEntity<Account>(deposited.Account).In(model)
                    .ScheduleAsync("statement", new SendStatement(), TimeSpan.FromDays(30), cancellationToken: token);
            }
        }
    }

    public sealed class SearchIndex : ExternalProjection
    {
        private readonly ISearchClient _search;

        public SearchIndex(ISearchClient search) : base("search")
        {
            _search = search;
            Parallelism = 8;
        }

        public override Task HandleAsync(ProjectionBatch batch, CancellationToken token) =>
            _search.UpsertAsync(batch.Events, token);
    }

    public sealed class Account(string id) : ReceivePersistentActor
    {
        public override string PersistenceId => id;
    }

    public sealed record Deposited(string Account, long Amount);

    public sealed record SendStatement;

    public interface ISearchClient
    {
        Task UpsertAsync(IEnumerable<EventEnvelope> events, CancellationToken token);
    }

    public sealed class Mailer : IQueueHandler<Deposited>
    {
        public Task HandleAsync(Delivery<Deposited> delivery, CancellationToken cancellationToken) =>
            Console.Out.WriteLineAsync($"A receipt for {delivery.Item.Account}");
    }
}
