using Akka.Actor;
using Akka.Hosting;
using HarmonyDB;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>Examples of docs/guide/embedding.md and connection-string.md.</summary>
internal static class EmbeddingExamples
{
    public static void OneNode(IHostApplicationBuilder builder)
    {
        builder.Services.AddHarmonyDb();
        builder.Services.AddAkka("shop", akka => akka.WithHarmonyDb(db => db.DataDirectory = "data"));
    }

    public static void FromConfiguration(AkkaConfigurationBuilder akka, IHostApplicationBuilder builder)
    {
        akka.WithHarmonyDb(builder.Configuration.GetSection("Orders"), db => db.Name = "orders");
    }

    public static void Connected(AkkaConfigurationBuilder akka, IHostApplicationBuilder builder)
    {
        akka.WithHarmonyDb(db => db.RequireConnectionString(builder.Configuration.GetConnectionString("harmony")))
            .WithHarmonyPersistence();
    }

    public static void Development(AkkaConfigurationBuilder akka, IHostApplicationBuilder builder)
    {
        akka.WithHarmonyDb(db =>
        {
            db.Role = "web";    // one of this node's Akka.Cluster roles
            db.ExpectedMembers = builder.Environment.IsDevelopment() ? 1 : 3;
        });
    }

    public static void Compaction(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb(db => db.Hocon = "compaction.retention = 12h");
    }

    public static void SeveralDatabases(AkkaConfigurationBuilder akka, IServiceProvider provider)
    {
        akka.WithHarmonyDb(db => db.DataDirectory = "data")
            .WithHarmonyDb(db => { db.Name = "orders"; db.DataDirectory = "orders"; });

        var orders = provider.GetRequiredKeyedService<IHarmonyDb>("orders");
    }

    public static void EtcdApi(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb().WithEtcdApi("http://127.0.0.1:2379");
    }

    public static void Transport(AkkaConfigurationBuilder akka)
    {
        akka.WithHarmonyDb(db => db.Transport = HarmonyTransport.DotNetty);
    }

    public static void WithoutAkkaHosting(IHostApplicationBuilder builder)
    {
        builder.Services.AddHarmonyDb(options => options.Configuration = HarmonyConfig.Load("node.conf"));
        builder.Services.AddHealthChecks().AddHarmonyDb();
    }

    public static void WithoutHost()
    {
        ActorSystem system =
            ActorSystem.Create("harmony", HarmonyConfig.ForActorSystem(HarmonyConfig.Load("node.conf")));
        HarmonyDb db = HarmonyDb.Get(system);
    }
}
