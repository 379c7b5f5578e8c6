using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Samples;
using HarmonyDB.Samples.Orders;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

using var nodes = new SampleNodes();
string directory = nodes.DirectoryOf(nodes.Ports[0]);
ConcurrentQueue<Mail> sent = [];

using (IHost first = await StartAsync())
{
    Shop shop = first.Services.GetRequiredService<Shop>();
    IActorRef payments = first.Services.GetRequiredService<ActorSystem>().ActorOf<Payments>("payments");
    await shop.SetPriceAsync("tea", 12.50m);
    foreach (Order order in new Order[] { new("ada", await shop.PriceOfAsync("tea")), new("bob", 7) })
    {
        long id = await shop.PlaceAsync(order, payWithin: TimeSpan.FromDays(14));
        await payments.Ask(new PaymentReceived(id), TimeSpan.FromMinutes(1));
    }

    await shop.PlaceAsync(new Order("ada", 99), payWithin: TimeSpan.FromSeconds(1));
    Console.WriteLine("Three orders are placed, and two are paid. The application restarts.");
    await first.StopAsync();
}

// The events, the queues and the reminder are in the database, so the next start resumes them.
using IHost second = await StartAsync();
Shop restarted = second.Services.GetRequiredService<Shop>();
using var stopping = new CancellationTokenSource(TimeSpan.FromMinutes(1));
List<KeyValuePair<long, Order>> orders;
do
{
    await Task.Delay(100, stopping.Token);
    orders = await restarted.OrdersOf("ada").Concat(restarted.OrdersOf("bob")).ToListAsync();
}
while (orders.Exists(order => order.Value.State is OrderState.Placed or OrderState.Paid)
    || sent.Distinct().Count() < 5);

orders.ForEach(order => Console.WriteLine($"{order.Key}: {order.Value}"));
await second.StopAsync();
OrderState[] expected = [OrderState.Shipped, OrderState.Cancelled, OrderState.Shipped];
List<string> texts = [.. sent.Select(mail => mail.Text)];
bool isInOrder = texts.IndexOf("Order 1: Paid") < texts.IndexOf("Order 1: Shipped");
return isInOrder && orders.Select(order => order.Value.State).SequenceEqual(expected) ? 0 : 1;

async Task<IHost> StartAsync()
{
    HostApplicationBuilder builder = SampleNodes.CreateBuilder();
    builder.Services.AddSingleton<Shop>().AddSingleton(sent);
    builder.Services.AddHarmonyWorker<long, Cashier>(PaymentOutbox.Paid);
    builder.Services.AddHarmonyWorker<long, Shipper>(Shop.Shipping);
    builder.Services.AddHarmonyWorker<Mail, Mailer>(Shop.Mails);

    // The first request waits for the node's start, which can take more than the default 5 s on a busy machine.
    builder.Services.AddHarmonyDb();
    builder.Services.AddAkka("shop", akka => SampleNodes.Tune(akka)
        .AddHocon("harmony.limits.request-timeout = 30s", HoconAddMode.Prepend)
        .WithHarmonyDb(db => db.DataDirectory = directory)
        .WithHarmonyPersistence()
        .WithHarmonyProjection<PaymentOutbox>()
        .WithHarmonyCollections(options =>
        {
            options.Indexes = [Shop.ByCustomer];
            options.Mirrors = [Shop.Prices];
        })
        .WithHarmonyReminders(options => options.AddActor<Deadlines>("deadlines"))
        .WithActors((system, registry, resolver) =>
            registry.Register<Deadlines>(system.ActorOf(resolver.Props<Deadlines>(), "deadlines"))));
    IHost host = builder.Build();
    await host.StartAsync();
    return host;
}
