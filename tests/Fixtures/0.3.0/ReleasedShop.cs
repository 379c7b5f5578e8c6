using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;

namespace HarmonyDB.Fixtures;

/// <summary>The application whose data is in <c>files.tar.gz</c>. Its writer and its tests share this file.</summary>
internal static class ReleasedShop
{
    public static readonly DictionaryDefinition<(string Tenant, int Id), User> Users = new("users");
    public static readonly IndexDefinition<User, string> ByEmail = new(Users, "email", u => u.Email, unique: true);
    public static readonly IndexDefinition<User, int> ByAge = new(Users, "age", u => u.Age);
    public static readonly SetDefinition<string> Admins = new("admins");
    public static readonly SortedSetDefinition<string> Scores = new("scores");
    public static readonly ListDefinition<string> Feed = new("feed");
    public static readonly CounterDefinition Visits = new("visits");
    public static readonly QueueDefinition<string> Emails = new("emails") { MaxAttempts = 2 };
    public static readonly DictionaryDefinition<string, string> Histories = new("histories");

    public static readonly DateTimeOffset Past = new(2020, 1, 1, 0, 0, 0, TimeSpan.Zero);
    public static readonly DateTimeOffset Future = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);
    public static readonly TimeSpan Period = TimeSpan.FromDays(36_500);

    /// <summary>The only node of an Akka.Cluster. Reminders wait until an actor is registered for them.</summary>
    public static AkkaConfigurationBuilder WithShop(this AkkaConfigurationBuilder akka, string directory, int port) =>
        akka.WithRemoting("127.0.0.1", port)
            .WithClustering(new() { Roles = ["harmony"], SeedNodes = [$"akka.tcp://shop@127.0.0.1:{port}"] })
            .WithHarmonyDb(db => (db.DataDirectory, db.ExpectedMembers, db.Hocon) = (directory, 1, """
                limits { max-request-bytes = 128KiB, request-timeout = 30s }
                log.segment-bytes = 256KiB
                store.checkpoint-interval = 1h
                """))
            .WithHarmonyPersistence()
            .WithHarmonyCollections(ByEmail, ByAge)
            .WithHarmonyReminders(options => options.AddActor<Account>("account"))
            .WithHarmonyProjection<History>();

    public sealed record User(string Email, int Age);

    /// <summary>Persists each message, and replies with its sequence number.</summary>
    public sealed class Account : UntypedPersistentActor
    {
        public override string PersistenceId => "account";

        protected override void OnRecover(object message)
        {
        }

        protected override void OnCommand(object message) =>
            Persist(new Tagged(message, ["shop"]), _ => Sender.Tell(LastSequenceNr, Self));
    }

    /// <summary>Concatenates the events, so that a lost or repeated one shows. It parks the event "!".</summary>
    public sealed class History : ReadModelProjection
    {
        public History()
            : base("history") => (Tag, ParkAfterAttempts) = ("shop", 1);

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            object text = envelope.Event is "!" ? throw new FormatException("no letter") : envelope.Event;
            (_, string before) = await model.Open(Histories).TryGetAsync(envelope.PersistenceId, cancellationToken);
            await model.Open(Histories).SetAsync(envelope.PersistenceId, before + text, null, cancellationToken);
        }
    }
}
