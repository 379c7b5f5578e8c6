using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Shop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
bool cluster = builder.Configuration.GetValue<bool>("cluster");
int node = builder.Configuration.GetValue("node", 1);
var archive = new ShopArchive(builder.Configuration);
if (builder.Configuration["restore"] is { } mark)
{
    await archive.RestoreAsync(mark, $"data/{node}");
    return;
}

builder.Services.AddAkka("shop", akka => akka
    .WithShopCluster(node, cluster)
    .WithHarmonyDb(db =>
    {
        db.DataDirectory = $"data/{node}";
        db.Transport = cluster ? HarmonyTransport.Sockets : null;
    })
    .WithEtcdApi(builder.Configuration["api"] ?? $"http://127.0.0.1:{5300 + node}")
    .WithHarmonyArchive(archive.Configure)
    .WithHarmonyPersistence()
    .WithHarmonyProjection<Sales>()
    .WithActors((system, actors) => actors.Register<Till>(system.ActorOf(Props.Create<Till>($"till-{node}")))));

WebApplication app = builder.Build();
app.MapPost("/sales/{item}", (string item, IRequiredActor<Till> till) =>
    till.ActorRef.Ask<Receipt>(new Sell(item), TimeSpan.FromSeconds(60)));
app.MapGet("/sales/{item}", Sales.CountAsync);
app.MapPost("/marks/{name}", (string name, IHarmonyDb db, CancellationToken token) => db.MarkArchiveAsync(name, token));
app.Run($"http://127.0.0.1:{5100 + node}");
