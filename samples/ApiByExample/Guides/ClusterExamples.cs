using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Guides;

/// <summary>Examples of docs/operate/akka-cluster.md.</summary>
internal static class ClusterExamples
{
    public static void ThreeNodes(IHostApplicationBuilder builder)
    {
        builder.Services.AddHarmonyDb();
        builder.Services.AddAkka("shop", akka => akka
            .WithRemoting("10.0.0.1", 4053)    // this machine's address
            .WithClustering(new()
            {
                SeedNodes = ["akka.tcp://shop@10.0.0.1:4053", "akka.tcp://shop@10.0.0.2:4053"],
                Roles = ["harmony"],
            })
            .WithHarmonyDb(db =>
            {
                db.DataDirectory = "harmony-data";    // the directory that the single node has used
                db.AllowBootstrap = false;            // the database exists already
            })
            .WithHarmonyPersistence());               // and your other calls, as before
    }

    public static void FirstStart(AkkaConfigurationBuilder akka, IHostApplicationBuilder builder)
    {
        akka.WithHarmonyDb(db => db.AllowBootstrap = builder.Configuration.GetValue("FirstStart", false));
    }
}
