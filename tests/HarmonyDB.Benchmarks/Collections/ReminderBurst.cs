using System.Diagnostics;
using Akka.Actor;
using Akka.Actor.Dsl;
using Akka.Hosting;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>Reminders that are all due at once, for one actor, with default settings.</summary>
internal sealed class ReminderBurst(int count)
{
    // For a stretch in the middle, a full window takes the receiver longer than the reply timeout.
    private const int SlowReminders = 300;

    private static readonly TimeSpan SlowTime = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxDuration = TimeSpan.FromMinutes(15);

    private readonly int[] _deliveries = new int[count];
    private int _handled;

    /// <returns>The deliveries for each reminder.</returns>
    public async Task<double> MeasureAsync(string parent, CancellationToken token)
    {
        string directory = Path.Combine(parent, $"harmony-reminders-{Guid.NewGuid():N}");
        using IHost host = await ApplicationHost.StartAsync(
            "bench",
            "akka { loglevel = ERROR, stdout-loglevel = ERROR }",
            akka => akka.WithHarmonyDb(db => db.DataDirectory = directory)
                .WithHarmonyReminders(options => options.AddActor<ReminderBurst>("burst")),
            cancellationToken: token);
        try
        {
            await DrainAsync(host.GetSystem(), token).WaitAsync(MaxDuration, token);
        }
        finally
        {
            await host.StopAsync(CancellationToken.None);
            Directory.Delete(directory, recursive: true);
        }

        return _deliveries.Contains(0)
            ? throw new InvalidOperationException("A reminder was removed without a delivery.")
            : _deliveries.Average();
    }

    private async Task DrainAsync(ActorSystem system, CancellationToken token)
    {
        ActorReminders reminders = system.GetHarmonyReminders().ForActor<ReminderBurst>();
        DateTimeOffset due = DateTimeOffset.UtcNow;
        foreach (int[] some in Enumerable.Range(0, count).Chunk(256))
        {
            await Task.WhenAll(some.Select(i => reminders.ScheduleAsync($"{i}", i, due, null, token)));
        }

        var clock = Stopwatch.StartNew();
        IActorRef receiver = system.ActorOf(actor => actor.ReceiveAsync<int>(async (i, context) =>
        {
            _deliveries[i]++;
            await Task.Delay(_handled++ - (count / 2) is >= 0 and < SlowReminders ? SlowTime : TimeSpan.Zero, token);
            context.Sender.Tell(Akka.Done.Instance);
        }));
        ActorRegistry.For(system).Register<ReminderBurst>(receiver);
        while (await reminders.ListAsync(token).AnyAsync(token))
        {
            await Task.Delay(250, token);
        }

        // Counts the duplicates that are still in the mailbox.
        await receiver.GracefulStop(MaxDuration);
        Console.WriteLine($"{count:N0} reminders: {_handled:N0} deliveries in {clock.Elapsed.TotalSeconds:N1} s");
    }
}
