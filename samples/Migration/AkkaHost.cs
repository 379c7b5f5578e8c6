using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Samples.Migration;

/// <summary>A running host with an ActorSystem. Disposing it stops both gracefully.</summary>
internal sealed class AkkaHost(IHost host) : IAsyncDisposable
{
    public ActorSystem System { get; } = host.Services.GetRequiredService<ActorSystem>();

    public static async Task<AkkaHost> StartAsync(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka(
            "shop", akka => configure(akka.AddHocon("akka.loglevel = ERROR", HoconAddMode.Prepend)));
        IHost host = builder.Build();
        await host.StartAsync();
        return new AkkaHost(host);
    }

    public async ValueTask DisposeAsync()
    {
        await host.StopAsync();
        host.Dispose();
    }
}
