using System.Threading.Channels;
using Akka;
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>Reminders, and the types of their messages.</summary>
internal sealed class ReminderRows() : AkkaRowSet("0.3.0")
{
    private readonly Channel<object> _delivered = Channel.CreateUnbounded<object>();

    private ActorReminders Reminders => Services.GetRequiredService<HarmonyReminders>().ForActor<Desk>();

    public override void Configure(AkkaConfigurationBuilder akka) => akka
        .WithActors((system, actors) => actors.Register<Desk>(system.ActorOf(Props.Create(() => new Desk(_delivered)))))
        .WithHarmonyReminders(options => options.AddActor<Desk>("desk"));

    public override IEnumerable<Row> Rows() =>
    [
        Message("text", "close"),
        Message("number", 2.50m),
        Message("record", Emma),
        Message("times", Held((Opening, LocalOpening, OpeningAbroad))),
        Message("list", Held<IReadOnlyList<Book>>(new List<Book> { Emma })),
        Message("collection-expression", Held<IReadOnlyList<int>>([1, 2])) with { IsRefused = true },
        Message("get-only-list", new Shelf { Titles = { "Kim" } }) with { IsRefused = true },
        Message("subclass", Held<Medium>(new Disc(74)), held => held.Content.ToString()),
        Message("object-dictionary", new Dictionary<string, object> { ["card"] = Card, ["floor"] = 2 }),

        // It is only read, since scheduling it again is refused.
        new("reminder/generated-id", () => ScheduleAsync("generated-id", new Recall("Kim")), async () =>
            ((Recall)(await Reminders.GetAsync("generated-id"))!.Message).Title),
        Message("cut-text", Held(CutText)),
        Message("comparer", Held(new HashSet<string>(StringComparer.OrdinalIgnoreCase) { "a" })),
        Message("private-cache", After(new Summary { Text = "a b" }, s => s.CountWords())),
        new("reminder/period", () => ScheduleAsync("weekly", "dust"), async () =>
            await Reminders.GetAsync("weekly") is { } weekly ? (weekly.Due, weekly.Period, weekly.Attempts) : null),
        new("reminder/cancel", async () =>
        {
            await ScheduleAsync("cancelled", "dust");
            return (await Reminders.CancelAsync("cancelled"), await Reminders.CancelAsync("cancelled"));
        }),
    ];

    // The stored message is read, and then delivered.
    private Row Message<T>(string name, T message, Func<T, object?>? use = null)
        where T : notnull => new($"reminder/{name}", () => ScheduleAsync(name, message), async () =>
        {
            await Reminders.ScheduleAsync($"{name}-due", (await Reminders.GetAsync(name))!.Message, TimeSpan.Zero);
            var delivered = (T)await _delivered.Reader.ReadAsync();

            // Without its acknowledgement, it could be delivered again to a later row.
            while (await Reminders.GetAsync($"{name}-due") is not null)
            {
                await Task.Delay(5);
            }

            return use is null ? delivered : use(delivered);
        });

    private Task ScheduleAsync(string name, object message) =>
        Reminders.ScheduleAsync(name, message, OpeningAbroad.AddYears(100), TimeSpan.FromDays(7));

    internal sealed class Desk(Channel<object> delivered) : UntypedActor
    {
        protected override void OnReceive(object message)
        {
            delivered.Writer.TryWrite(message);
            Sender.Tell(Done.Instance);
        }
    }
}
