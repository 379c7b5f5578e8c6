using System.Collections.Immutable;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>
/// Events, snapshots and reminders of types without a serializer of their own. 0.10.0 stores them with Akka.NET's
/// default serializer, and reads each of them back as it was written.
/// </summary>
internal sealed class SerializerRows() : AkkaRowSet("0.10.0")
{
    private const string Plugin = "serialized";

    private ActorSystem Actors => Services.GetRequiredService<ActorSystem>();

    private ActorReminders Reminders => Services.GetRequiredService<HarmonyReminders>().ForActor<ReminderRows.Desk>();

    public override void Configure(AkkaConfigurationBuilder akka) => akka.WithHarmonyPersistence(
        new HarmonyJournalOptions(false, Plugin) { JournalName = Plugin },
        new HarmonySnapshotOptions(false, Plugin) { JournalName = Plugin });

    public override IEnumerable<Row> Rows()
    {
        IActorRef clerk = Actors.ActorOf(Props.Empty, "clerk");
        (string Name, object Value)[] samples =
        [
            .. Scalars(), .. Shapes(), .. Collections(), .. Polymorphic(), .. References(clerk), .. Attributes(),
        ];
        foreach ((string name, object value) in samples)
        {
            yield return Persisted($"event/{name}", value, new Keeper.Event(value));
            yield return Persisted($"snapshot/{name}", value, new Keeper.Snapshot(value));
            yield return Scheduled($"message/{name}", value);
        }
    }

    private static (string, object)[] Scalars() =>
    [
        ("text", "Brontë \"<\U0001F4DA>\"\n"),
        ("bare-integer", 7),
        ("bare-decimal", 12.30m),
        ("integers", Held((int.MinValue, long.MaxValue, ulong.MaxValue, (short)-3, (byte)255))),
        ("decimals", Held(new[] { 12.30m, -0.000000001m, decimal.MaxValue, 100m })),
        ("floats", Held((Math.PI, 1e-300, 0.1f, double.NaN, double.NegativeInfinity))),
        ("utc-time", Held(Opening.AddTicks(1))),
        ("local-time", Held(LocalOpening)),
        ("unspecified-time", Held(new DateTime(2020, 2, 29))),
        ("offset", Held(OpeningAbroad)),
        ("date-and-duration", Held((new DateOnly(2020, 2, 29), new TimeOnly(9, 30), TimeSpan.FromHours(-30.5)))),
        ("framework-types", Held((Card, new Uri("urn:isbn:1"), 'é', new Version(1, 2, 3)))),
        ("bytes", Held(Bytes("\0é"))),
        ("enums", new Inspected(
            Condition.Ruined, Condition.Worn, Privileges.Borrow | Privileges.Archive, [DayOfWeek.Sunday])),
        ("undefined-enum", Held((Condition)42)),
        ("defaults", new Unset(0, 0, 0, false, null, null, default, default, default, default, null, null)),
        ("nullable-defaults", Held<(int?, bool?, Condition?, string)>((0, false, Condition.New, ""))),
    ];

    private static (string, object)[] Shapes() =>
    [
        ("record", Emma),
        ("empty-record", new Closed()),
        ("nested-type", new Desks.Opened(2)),
        ("struct", Held(new Isbn("978"))),
        ("fields", new Receipt { Reader = "Ines", Amount = 2.50m }),
        ("constructor", new Transfer("east", 3)),
        ("init-only", new Donation { Donor = "Omar", Boxes = 4 }),
        ("private-setter", After(new Turnstile(), turnstile => turnstile.Pass())),
    ];

    private static (string, object)[] Collections() =>
    [
        ("bare-list", new List<Book> { Emma, new("Kim", 368) }),
        ("bare-dictionary", new Dictionary<string, decimal> { ["Ines"] = 2.50m, ["Omar"] = 0 }),
        ("empty-collections", Held((new List<int>(), Array.Empty<string>(), new Dictionary<string, int>()))),
        ("default-items", Held((new List<int> { 0, 1 }, new[] { null, "" }, new List<bool> { false }))),
        ("sets", Held((new HashSet<string> { "b", "a" }, new SortedSet<int> { 3, 1 }))),
        ("immutable-list", Held(ImmutableList.Create(Emma))),
        ("immutable-array", Held(ImmutableArray.Create("Kim"))),
        ("immutable-set", Held(ImmutableHashSet.Create("Kim"))),
        ("dictionary-keys", Held((
            new Dictionary<Guid, int> { [Card] = 1 },
            new Dictionary<int, string> { [-2] = "cellar" },
            new Dictionary<Condition, int> { [Condition.Worn] = 3 }))),
        ("nested-generics", new Envelope<Guid, Dictionary<string, List<Holder<int?[]>>>>(
            Card, new() { ["shelf"] = [Held<int?[]>([1, null])] })),
    ];

    private static (string, object)[] Polymorphic() =>
    [
        ("interface-member", Held<INotice>(new Overdue(3))),
        ("abstract-member", Held<Medium>(new Disc(74))),
        ("subclass-member", Held<Book>(new SignedBook("Kim", 368, "R. K."))),
        ("mixed-list", Held(new List<Book> { Emma, new LazyBook("Kim", 368), new SignedBook("Kim", 368, "R. K.") })),
        ("collection-interfaces", Held<(IReadOnlyList<int>, IEnumerable<Book>, IDictionary<string, int>)>(
            (new List<int> { 1 }, new[] { Emma }, new SortedDictionary<string, int> { ["Kim"] = 2 }))),
        ("object-member", Held<object>(Emma)),
        ("object-integer", Held<object>(7)),
        ("object-list", Held(new List<object?> { "x", 1, 2L, 1.5, 2.50m, 0.5f, true, null, Opening, Emma })),
        ("object-dictionary", Held(new Dictionary<string, object> { ["floor"] = 2, ["notice"] = new Overdue(3) })),
    ];

    private static (string, object)[] References(IActorRef clerk) =>
    [
        ("actor", new Reserved("Kim", clerk)),
        ("actors", Held(new Dictionary<string, IActorRef> { ["Kim"] = clerk })),
        ("shared-record", new Exchanged(Emma, Emma, [Emma, Emma with { }])),
        ("cycle", After(new Volume { Number = 1 }, first => first.Sibling = new() { Number = 2, Sibling = first })),
    ];

    private static (string, object)[] Attributes() =>
    [
        ("property-names", new Renamed("978", 2)),
        ("enum-as-text", new Graded(Condition.Ruined)),
        ("converter", new Labelled(new("978"))),
        ("chosen-constructor", new Deposit(12.5m)),
        ("private-field", After(new Locker(), locker => locker.Lock("1234"))),
        ("included-defaults", new Quota { Loans = 0, Branch = null, MayRenew = false }),
        ("data-contract", new Visit { Reader = "Ines" }),
    ];

    private Row Persisted(string id, object value, object command) =>
        new($"serialized/{id}", () => AskAsync(id, command), async () =>
            Description.Compare(value, ((List<object>)await AskAsync(id, DiaryCommand.Read)).Single()));

    private Row Scheduled(string id, object message) =>
        new($"serialized/{id}", () => Reminders.ScheduleAsync(id, message, OpeningAbroad.AddYears(100)), async () =>
            Description.Compare(message, (await Reminders.GetAsync(id))!.Message));

    private async Task<object> AskAsync(string id, object command)
    {
        IActorRef keeper = Actors.ActorOf(Props.Create(() => new Keeper(id)));
        Task<object> reply = keeper.Ask<object>(command);
        if (await Task.WhenAny(reply, keeper.WatchAsync()) != reply)
        {
            throw new InvalidOperationException("The actor has stopped, as after a failed recovery.");
        }

        await keeper.GracefulStop(TimeSpan.FromMinutes(1));
        return await reply;
    }

    /// <summary>Stores an event or a snapshot, or returns what it has recovered.</summary>
    internal sealed class Keeper : ReceivePersistentActor
    {
        public Keeper(string id)
        {
            PersistenceId = id;
            JournalPluginId = $"akka.persistence.journal.{Plugin}";
            SnapshotPluginId = $"akka.persistence.snapshot-store.{Plugin}";
            List<object> recovered = [];
            IActorRef caller = ActorRefs.Nobody;
            Recover<SnapshotOffer>(offer => recovered.Add(offer.Snapshot));
            Recover<RecoveryCompleted>(_ => { });
            RecoverAny(recovered.Add);
            Command<DiaryCommand>(_ => Sender.Tell(recovered));
            Command<Event>(command => Persist(command.Value, _ => Sender.Tell(LastSequenceNr)));
            Command<Snapshot>(command =>
            {
                caller = Sender;
                SaveSnapshot(command.Value);
            });
            Command<SaveSnapshotSuccess>(_ => caller.Tell(LastSequenceNr));
            Command<SaveSnapshotFailure>(failure => caller.Tell(new Status.Failure(failure.Cause)));
        }

        public override string PersistenceId { get; }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
            Sender.Tell(new Status.Failure(cause));

        internal sealed record Event(object Value);

        internal sealed record Snapshot(object Value);
    }
}
