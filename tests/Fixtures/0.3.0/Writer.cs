// The program that make.sh runs twice. Its arguments are the address of its etcd API, and "first" or "second".
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using static HarmonyDB.Fixtures.ReleasedShop;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("shop", akka => akka.WithShop("data", 24053).WithEtcdApi($"http://{args[0]}"));
using IHost host = builder.Build();
await host.StartAsync();
var collections = host.Services.GetRequiredService<HarmonyCollections>();
var projections = host.Services.GetRequiredService<HarmonyProjections>();
ActorReminders reminders = host.Services.GetRequiredService<HarmonyReminders>().ForActor<Account>();
IActorRef account = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Account>());
HarmonyQueue<string> emails = collections.Open(Emails);

if (args[1] == "first")
{
    await collections.Open(Users).SetAsync(("acme", -1), new User("ada@example.org", 36));
    await collections.Open(Users).SetAsync(("acme", 2), new User("old@example.org", 50));
    await collections.Open(Admins).AddAsync("ada");
    await collections.Open(Scores).SetAsync("ada", 1.5);
    await collections.Open(Feed).AddLastAsync("one");
    await collections.Open(Visits).AddAsync(3);
    await collections.NextAsync("invoices");
    await emails.EnqueueAsync("bounces", id: "dead");
    await emails.RetryAsync(await ClaimAsync(), "no mailbox");
    await emails.RetryAsync(await ClaimAsync(), "no mailbox");
    await emails.EnqueueAsync("much later", Future, "delayed");
    await reminders.ScheduleAsync("distant", "not yet", Future);
    await reminders.ScheduleAsync("periodic", "again", Past, Period);
    await PersistAsync("a", "!", "b");
    await projections.WaitAsync("history");
}
else
{
    await emails.EnqueueAsync("was claimed", id: "claimed");
    await ClaimAsync();
    await collections.TransactAsync(async scope =>
    {
        await scope.Open(Users).SetAsync(("acme", 2), new User("bob@example.org", 36));
        await scope.Open(Users).SetAsync(("zeta", 1), new User("guest@example.org", 20), TimeSpan.FromDays(10));
        await scope.Open(Admins).AddAsync("bob");
        await scope.Open(Scores).SetAsync("bob", -2);
        await scope.Open(Feed).AddLastAsync("two");
        await scope.Open(Visits).AddAsync(4);
        await scope.Open(Emails).EnqueueAsync("is ready", Past);
        await reminders.In(scope).ScheduleAsync("overdue", "once", Past);
    });
    await PersistAsync("c");
    await projections.WaitAsync("history");
    await projections.SetPausedAsync("history", true);
    await PersistAsync("d");
}

File.WriteAllText("written", "");
await host.WaitForShutdownAsync();

async Task<Delivery<string>> ClaimAsync()
{
    await using var deliveries = emails.ReceiveAsync(TimeSpan.FromSeconds(30), 1).GetAsyncEnumerator();
    await deliveries.MoveNextAsync();
    return deliveries.Current;
}

async Task PersistAsync(params string[] events)
{
    foreach (string text in events)
    {
        await account.Ask(text, TimeSpan.FromSeconds(30));
    }
}
