using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;

namespace Shop;

public static class ShopCluster
{
    public static AkkaConfigurationBuilder WithShopCluster(
        this AkkaConfigurationBuilder akka, int node, bool cluster, IConfiguration peer)
    {
        if (!cluster)
        {
            return akka;
        }

        string[] seeds = [.. Enumerable.Range(5201, 3).Select(port => $"akka.tcp://shop@127.0.0.1:{port}")];
        return akka
            .WithRemoting(peer["Host"] ?? "127.0.0.1", peer.GetValue("Port", 5200 + node))
            .WithClustering(new() { SeedNodes = peer["Seeds"]?.Split(' ') ?? seeds, Roles = ["harmony"] });
    }
}
