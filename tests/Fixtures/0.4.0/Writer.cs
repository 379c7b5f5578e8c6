// The program that make.sh runs twice. Its argument is "first" or "second".
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using static HarmonyDB.Fixtures.ReleasedShop;
using static HarmonyDB.Fixtures.ReleasedSite;

// With this interval, only a mark or a stop uploads the log.
HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("shop", akka => akka.WithSite("data").WithHarmonyArchive(
    archive => archive.Under(Environment.CurrentDirectory).UploadInterval = TimeSpan.FromMinutes(1)));
builder.Services.AddSite();
using IHost host = builder.Build();
await host.StartAsync();
var database = host.Services.GetRequiredService<IHarmonyDb>();
IActorRef account = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Account>());

// A mark waits for the timeline's base, so a restore has to replay all that follows.
await database.MarkArchiveAsync(args[0]);
if (args[0] == "first")
{
    var cache = host.Services.GetRequiredService<IDistributedCache>();
    var lifetime = TimeSpan.FromDays(10);
    await cache.SetStringAsync("forever", "1");
    await cache.SetStringAsync("absolute", "2", options: new() { AbsoluteExpirationRelativeToNow = lifetime });
    await cache.SetStringAsync("sliding", "3", options: new() { SlidingExpiration = lifetime });
    File.WriteAllText("cookie", host.Services.GetDataProtector("login").Protect("ada"));
    await host.Services.GetRequiredService<HarmonyReminders>().ForActor<Account>()
        .ScheduleAsync("report", "leap day", LeapDays);

    await PersistAsync("a");
    await Task.Delay(TimeSpan.FromSeconds(4));
    File.WriteAllText("time", $"{DateTimeOffset.UtcNow:O}");
    await Task.Delay(TimeSpan.FromSeconds(4));
    await PersistAsync("b");
    File.WriteAllText("index", $"{(await database.StatusAsync()).AppliedIndex}");
    await PersistAsync("c");
    await database.MarkArchiveAsync("before-mistake");
    await PersistAsync("x");
    await host.StopAsync();
}
else
{
    await PersistAsync("d");
    await database.MarkArchiveAsync("uploaded");
    await PersistAsync("e");
    await SnapshotFile.SaveAsync(database, "snapshot.db");
    System.Diagnostics.Process.GetCurrentProcess().Kill();
}

async Task PersistAsync(string text)
{
    await account.Ask(text, TimeSpan.FromSeconds(30));
    await host.Services.GetRequiredService<HarmonyProjections>().WaitAsync("receipts");
}
