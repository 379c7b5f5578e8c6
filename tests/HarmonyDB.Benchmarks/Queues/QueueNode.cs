using System.Diagnostics;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Queues;

/// <summary>A process of <c>ordered-queues</c>: an application with a member, producers and hosted workers.</summary>
internal sealed class QueueNode(HarmonyCollections collections, HandlerGate gate, int member)
{
    public const string Verb = "queue-node";

    /// <summary>The items of one transaction that fills the held key.</summary>
    public const int Batch = 1000;

    // It sorts among the other keys.
    private const string HeldKey = "customer-500-held";

    private static readonly string Text = new('x', 100);

    private static readonly Dictionary<string, QueueDefinition<Mail>> Definitions = new()
    {
        ["ordinary"] = new("ordinary"),
        ["ordered"] = new("ordered") { OrderedBy = mail => mail.Customer },
        ["held"] = new("held") { OrderedBy = mail => mail.Customer },
    };

    private readonly Random _seeds = new(member);

    /// <summary>Obeys its input until that ends.</summary>
    public static async Task<int> RunAsync(Arguments arguments)
    {
        int member = arguments.Number("--member", 0, 0, 2);
        string[] ports = arguments.Text("--ports", "").Split(',');
        var gate = new HandlerGate();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(gate).AddAkka("bench", akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", Number(ports[member]))
            .WithHarmonyDb(db =>
            {
                db.DataDirectory = arguments.Text("--dir", "");
                db.Hocon = arguments.Text("--hocon", "");
                db.Members = [.. ports.Select(port => $"127.0.0.1:{port}")];
            })
            .WithHarmonyCollections());
        foreach (QueueDefinition<Mail> queue in Definitions.Values)
        {
            builder.Services.AddHarmonyWorker<Mail, Handler>(queue);
        }

        using IHost host = builder.Build();
        await host.StartAsync();
        var node = new QueueNode(host.Services.GetRequiredService<HarmonyCollections>(), gate, member);
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            Console.WriteLine($"@{await node.ObeyAsync(line.Split(' '))}");
        }

        await host.StopAsync();
        return 0;
    }

    private static int Number(string text) => int.Parse(text, provider: null);

    private async Task<object> ObeyAsync(string[] command) => command switch
    {
        ["enqueue", var queue, var keys, var how, var producers, var seconds] =>
            await ProduceAsync(Definitions[queue], Number(keys), how == "transact", Number(producers), Number(seconds)),
        ["hold", var batches] => await HoldAsync(Number(batches)),
        ["open"] => gate.Open(),
        ["close"] => gate.Close(),
        ["handled"] => gate.Progress,
        ["count", var queue] => await collections.Open(Definitions[queue]).CountAsync(),
        ["heap"] => GC.GetTotalMemory(forceFullCollection: true),
        [JitTime.Command] => Environment.ProcessId,
        _ => throw new FormatException($"'{string.Join(' ', command)}' is no command."),
    };

    // Responds with the enqueues that succeeded, those that failed, and the milliseconds of the slowest.
    private async Task<string> ProduceAsync(
        QueueDefinition<Mail> queue, int keys, bool transacts, int producers, int seconds)
    {
        var clock = Stopwatch.StartNew();
        (int succeeded, int failed) = (0, 0);
        TimeSpan[] slowest =
            await Task.WhenAll(Enumerable.Range(0, producers).Select(_ => RepeatAsync(new Random(_seeds.Next()))));
        return $"{succeeded} {failed} {slowest.Max().TotalMilliseconds}";

        async Task<TimeSpan> RepeatAsync(Random random)
        {
            long longest = 0;
            for (TimeSpan started = clock.Elapsed; started.TotalSeconds < seconds; started = clock.Elapsed)
            {
                try
                {
                    await EnqueueAsync(queue, new Mail($"customer-{random.Next(keys)}", Text), transacts);
                    Interlocked.Increment(ref succeeded);
                }
                catch (HarmonyException e)
                {
                    if (Interlocked.Increment(ref failed) == 1)
                    {
                        Console.WriteLine($"An enqueue failed: {e.Message}");
                    }
                }

                longest = Math.Max(longest, (clock.Elapsed - started).Ticks);
            }

            return TimeSpan.FromTicks(longest);
        }
    }

    private async Task<string> EnqueueAsync(QueueDefinition<Mail> queue, Mail mail, bool transacts) => transacts
        ? await collections.TransactAsync(async scope => await scope.Open(queue).EnqueueAsync(mail))
        : await collections.Open(queue).EnqueueAsync(mail);

    // Only the first item is delayed. Responds with the items that it has added.
    private async Task<int> HoldAsync(int batches)
    {
        (QueueDefinition<Mail> queue, var mail) = (Definitions["held"], new Mail(HeldKey, Text));
        await collections.Open(queue).EnqueueAsync(mail, DateTimeOffset.UtcNow.AddYears(1));
        for (int batch = 0; batch < batches; batch++)
        {
            await collections.TransactAsync(async scope =>
            {
                for (int i = 0; i < Batch; i++)
                {
                    await scope.Open(queue).EnqueueAsync(mail);
                }
            });
        }

        return 1 + (batches * Batch);
    }

    private sealed record Mail(string Customer, string Body);

    private sealed class Handler(HandlerGate handlers) : IQueueHandler<Mail>
    {
        public Task HandleAsync(Delivery<Mail> delivery, CancellationToken cancellationToken)
        {
            _ = delivery.Item;
            return handlers.PassAsync(cancellationToken);
        }
    }
}
