// Stores what is new in 0.8.0, through a server. Its arguments are the program harmony, the data directory, and "stop"
// or "kill". Then make.sh continues the stopped database with the writers of the earlier releases.
using System.Diagnostics;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Fixtures;
using HarmonyDB.Hosting;
using HarmonyDB.Server.Client;
using static HarmonyDB.Fixtures.ReleasedDepot;

const string Url = "http://127.0.0.1:24073";
using IHost server = await StartAsync(akka => akka.WithSite(args[1]).WithEtcdApi(Url));
await server.Services.GetRequiredService<IHarmonyDb>().Streams(Tariffs)
    .AppendAsync(new("letter", [new(1, "85 cents"u8.ToArray())]));

Harmony($"user add root:{Password}");
Harmony($"user add {Depot}:{Password} --application --journal {Depot}");
Harmony($"role grant-journal {Depot} read {Tariffs}");
Harmony($"role grant-journal {Depot} readwrite revoked");
Harmony($"role revoke-journal {Depot} revoked");
Harmony($"user add {Scanner}:{Password}");
Harmony($"role add {Scanner}");
Harmony($"role grant-permission {Scanner} readwrite scanned");
Harmony($"user grant-role {Scanner} {Scanner}");
Harmony("auth enable");

using var scanner = new HarmonyDbClient(EtcdClientOptions.Parse(LoginOf(Scanner, Url)) with { UseSession = true });
await scanner.PutAsync(Scanned, "once"u8.ToArray());

using IHost application = await StartAsync(akka =>
    akka.WithHarmonyDb(db => db.RequireConnectionString(LoginOf(Depot, Url))).WithHarmonyCollections());
await application.Services.GetRequiredService<IHarmonyDb>().Streams(Depot)
    .AppendAsync(new("van", [new(1, "loaded"u8.ToArray())]));

// Each key is named after the state of its first item. Only one item is due at a time, so the claims are certain.
var collections = application.Services.GetRequiredService<HarmonyCollections>();
HarmonyQueue<string> parcels = collections.Open(Parcels());
await FailAsync(collections.Open(Parcels(maxAttempts: 1)), "dead/1");
await FailAsync(collections.Open(Parcels(maxAttempts: 1, deadLettersHoldKeys: false)), "skipped/1");
await FailAsync(parcels, "retried/1");
await ClaimAsync(parcels, "deferred/1", async claim => await parcels.DeferAsync(claim, TimeSpan.FromDays(1)));
await parcels.EnqueueAsync("delayed/1", FarFuture, "delayed/1");
await ClaimAsync(parcels, "ended/1", async claim =>
{
    await EnqueueAsync("ended/2", "ended/3");
    await parcels.AckAsync(claim);
});
await EnqueueAsync("dead/2", "dead/3", "skipped/2", "retried/2", "deferred/2", "delayed/2", "loose");

// Their order is not that of their ids, and it has a gap.
await EnqueueAsync("due/c", "due/cancelled", "due/b", "due/a");
await parcels.CancelAsync("due/cancelled");

if (args[2] == "kill")
{
    Process.GetCurrentProcess().Kill();
}

await application.StopAsync();
await server.StopAsync();

static async Task<IHost> StartAsync(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure)
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
    builder.Services.AddAkka("shop", configure);
    IHost host = builder.Build();
    await host.StartAsync();
    return host;
}

static Task FailAsync(HarmonyQueue<string> queue, string parcel) =>
    ClaimAsync(queue, parcel, async claim => await queue.RetryAsync(claim, Error));

static async Task ClaimAsync(HarmonyQueue<string> queue, string parcel, Func<Delivery<string>, Task> handle)
{
    await queue.EnqueueAsync(parcel, id: parcel);
    await foreach (Delivery<string> claim in queue.ReceiveAsync(TimeSpan.FromMinutes(1)).Take(1))
    {
        await handle(claim);
    }
}

async Task EnqueueAsync(params string[] items)
{
    foreach (string parcel in items)
    {
        await parcels.EnqueueAsync(parcel, id: parcel);
    }
}

void Harmony(string command)
{
    using Process process = Process.Start(args[0], $"{command} --endpoints {Url}");
    process.WaitForExit();
    if (process.ExitCode != 0)
    {
        throw new InvalidOperationException($"'harmony {command}' ended with exit code {process.ExitCode}.");
    }
}
