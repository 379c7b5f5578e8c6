// Stores what is new in 0.7.0. Then make.sh continues the database with the writers of the earlier releases.
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Fixtures;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("shop", akka => akka.WithSite("data").WithLedger(compress: true));
using IHost host = builder.Build();
await host.StartAsync();
await host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<ReleasedLedger.Ledger>())
    .Ask("write", TimeSpan.FromSeconds(30));
await host.StopAsync();
