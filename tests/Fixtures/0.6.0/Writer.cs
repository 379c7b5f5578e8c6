// Stores what is new in 0.6.0. Then make.sh continues the database with the writers of 0.5.0 and 0.4.0.
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Fixtures;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using static HarmonyDB.Fixtures.ReleasedOffice;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("shop", akka => akka.WithSite("data"));
builder.Services.AddHarmonyWorker<string, Printer>(Prints).AddOfficeJobs();
using IHost host = builder.Build();
await host.StartAsync();
var database = host.Services.GetRequiredService<IHarmonyDb>();
var collections = host.Services.GetRequiredService<HarmonyCollections>();
var jobs = host.Services.GetRequiredService<HarmonyJobs>();

await jobs.PauseAsync("paused");
await jobs.RunNowAsync("requested");
await collections.Open(Prints).EnqueueAsync("invoice");
while ((await jobs.HistoryAsync("requested")).Count < 2
    || !await collections.Open(Prints).DeadLettersAsync().AnyAsync())
{
    await Task.Delay(100);
}

foreach (int size in Sizes)
{
    await database.PutAsync(KeyOf(size), Document(size, 1));
    await database.PutAsync(KeyOf(size), Document(size, 2));
    await host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Binder>(size))
        .Ask((Document(size, 3), Document(size, 4)), TimeSpan.FromSeconds(30));
}

// The site's projection sends a receipt for every event, and its tests expect only those of the account.
await host.Services.GetRequiredService<HarmonyProjections>().WaitAsync("receipts");
HarmonyQueue<string> mail = collections.Open(ReleasedSite.Mail);
await foreach (Delivery<string> receipt in mail.ReceiveAsync(TimeSpan.FromMinutes(1)).Take(Sizes.Length))
{
    await mail.AckAsync(receipt);
}

await host.StopAsync();
