using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Xunit;

namespace Guides;

/// <summary>Examples of docs/guide/rules.md.</summary>
internal static class RuleExamples
{
    public static void SetUp(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb().WithHarmonyPersistence().WithHarmonyCollections().WithHarmonyRule<UniqueEmail>();
    }

    public static async Task TestAsync()
    {
        var tester = new JournalRuleTester(new EnoughStock());
        await tester.TransactAsync(async scope => await scope.Open(EnoughStock.Stock).SetAsync("lamp", 3));
        await tester.PersistAsync("order-1", new Reserved("lamp", 2));
        await Assert.ThrowsAsync<OutOfStockException>(() => tester.PersistAsync("order-2", new Reserved("lamp", 2)));
        Assert.Equal((true, 1), await tester.Collections.Open(EnoughStock.Stock).TryGetAsync("lamp"));
    }

    public static async Task AdoptAsync(AkkaConfigurationBuilder akka, HarmonyEvents events)
    {
        akka.WithHarmonyRule<UniqueEmail>(pending: true);

        await events.AdoptAsync(
            "unique-email",
            progress: new Progress<RuleAdoptionProgress>(step => Console.WriteLine(step)));
    }

    public sealed record Registered(string Email);

    public sealed class EmailTakenException(string email) : Exception($"{email} is taken.");

    public sealed class UniqueEmail() : JournalRule("unique-email", streamPrefix: "user-")
    {
        public static readonly DictionaryDefinition<string, string> Owners = new("email-owners");

        public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token)
        {
            if (e.Event is Registered user
                && !await scope.Open(Owners).TryAddAsync(user.Email, e.Stream, cancellationToken: token))
            {
                throw new EmailTakenException(user.Email);
            }
        }
    }

    public sealed record Register(string Email);

    public sealed class User : RuledPersistentActor
    {
        private string? _email;

        public User(string id)
        {
            PersistenceId = $"user-{id}";
            Recover<Registered>(registered => _email = registered.Email);
            Command<Register>(command => command.Email == _email, _ => Sender.Tell(new Status.Success(_email)));
            Command<Register>(command => Persist(
                new Registered(command.Email),
                stored: registered =>
                {
                    _email = registered.Email;
                    Sender.Tell(new Status.Success(_email));
                },
                rejected: cause => Sender.Tell(new Status.Failure(cause))));
        }

        public override string PersistenceId { get; }
    }

    public sealed record Reserved(string Product, int Count);

    public sealed class OutOfStockException(string product) : Exception($"{product} is out of stock.");

    public sealed class EnoughStock() : JournalRule("enough-stock", streamPrefix: "order-")
    {
        public static readonly DictionaryDefinition<string, int> Stock = new("stock");

        public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token)
        {
            if (e.Event is Reserved reserved)
            {
                var stock = scope.Open(Stock);
                (_, int left) = await stock.TryGetAsync(reserved.Product, token);
                if (left < reserved.Count)
                {
                    throw new OutOfStockException(reserved.Product);
                }

                await stock.SetAsync(reserved.Product, left - reserved.Count, cancellationToken: token);
            }
        }
    }

    public sealed record Paid(string CommandId, long Amount);

    public sealed class RepeatedCommandException(string id) : Exception($"The command {id} was applied before.");

    public sealed class PayOnce() : JournalRule("pay-once", streamPrefix: "order-")
    {
        public static readonly DictionaryDefinition<string, string> Applied = new("applied-commands");

        public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token)
        {
            if (e.Event is Paid paid
                && !await scope.Open(Applied).TryAddAsync(paid.CommandId, e.Stream, TimeSpan.FromDays(7), token))
            {
                throw new RepeatedCommandException(paid.CommandId);
            }
        }
    }
}
