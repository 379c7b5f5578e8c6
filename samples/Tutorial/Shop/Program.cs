using Akka.Actor;
using Akka.Hosting;
using Akka.Pattern;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using OpenTelemetry.Metrics;
using Shop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
bool cluster = builder.Configuration.GetValue<bool>("cluster");
string? servers = builder.Configuration.GetConnectionString("harmony");
bool embedded = servers is null && (cluster || builder.Environment.IsDevelopment());
int node = builder.Configuration.GetValue("node", 1);
var archive = new ShopArchive(builder.Configuration);
if (builder.Configuration["restore"] is { } mark)
{
    await archive.RestoreAsync(mark, $"data/{node}");
    return;
}

builder.Services.AddHarmonyDb();
builder.Services.AddHealthChecks();
builder.Services.AddOpenTelemetry()
    .WithMetrics(metrics => metrics.AddMeter("HarmonyDB", "System.Runtime").AddPrometheusExporter());
builder.Services.AddAkka("shop", akka => akka
    .WithShopCluster(node, cluster, builder.Configuration.GetSection("Peer"))
    .WithHarmonyDb(db =>
    {
        if (embedded)
        {
            db.DataDirectory = $"data/{node}";
        }
        else
        {
            db.RequireConnectionString(servers);
        }
    })
    .WithApiAndArchive(embedded, builder.Configuration["api"] ?? $"http://127.0.0.1:{5300 + node}", archive)
    .WithHarmonyPersistence()
    .WithHarmonyProjection<Sales>()
    .WithActors((system, actors) => actors.Register<Till>(system.ActorOf(BackoffSupervisor.Props(
        Props.Create<Till>(builder.Configuration["till"] ?? $"till-{node}"), "till",
        minBackoff: TimeSpan.FromSeconds(1), maxBackoff: TimeSpan.FromSeconds(10), randomFactor: 0.2)))));

WebApplication app = builder.Build();
app.MapPost("/sales/{item}", (string item, IRequiredActor<Till> till) =>
    till.ActorRef.Ask<Receipt>(new Sell(item), TimeSpan.FromSeconds(60)));
app.MapGet("/sales/{item}", Sales.CountAsync);
app.MapPost("/marks/{name}", (string name, IHarmonyDb db, CancellationToken token) => db.MarkArchiveAsync(name, token));
app.MapHealthChecks("/ready", new() { Predicate = check => check.Tags.Contains("ready") });
app.MapHealthChecks("/live", new() { Predicate = _ => false });
app.MapPrometheusScrapingEndpoint();
app.Run(builder.Configuration["listen"] ?? $"http://127.0.0.1:{5100 + node}");
