using Akka.Hosting;
using HarmonyDB.Hosting;

namespace Shop;

public static class ShopData
{
    public static AkkaConfigurationBuilder WithApiAndArchive(
        this AkkaConfigurationBuilder akka, bool embedded, string api, ShopArchive archive) =>
        embedded ? akka.WithEtcdApi(api).WithHarmonyArchive(archive.Configure) : akka;
}
