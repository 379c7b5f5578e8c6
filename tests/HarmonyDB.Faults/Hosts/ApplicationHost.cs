using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Testing;

/// <summary>Hosts the Akka.NET application of a fault run or a benchmark.</summary>
public static class ApplicationHost
{
    /// <summary>Starts a host that takes no settings from files or the environment.</summary>
    public static async Task<IHost> StartAsync(
        string systemName, string hocon, Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure,
        Action<ILoggingBuilder>? logging = null, CancellationToken cancellationToken = default)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        logging?.Invoke(builder.Logging);

        // A callback that returns its builder selects the overload that registers HarmonyDB's services.
        builder.Services.AddAkka(systemName, akka => configure(akka.AddHocon(hocon, HoconAddMode.Prepend)));
        IHost host = builder.Build();
        try
        {
            await host.StartAsync(cancellationToken);
            return host;
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    public static ActorSystem GetSystem(this IHost host) => host.Services.GetRequiredService<ActorSystem>();

    /// <summary>Handles each line of this process's input and then its end, even if the pool is blocked.</summary>
    public static void ReadCommands(Action<string> handle, Action ended)
    {
        new Thread(Read) { IsBackground = true }.Start();

        void Read()
        {
            while (Console.ReadLine() is { } line)
            {
                handle(line);
            }

            ended();
        }
    }
}
