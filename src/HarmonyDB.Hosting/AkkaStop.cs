using System.Reflection;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Hosting;

/// <summary>Takes the stop of an ActorSystem from Akka.Hosting's service, whose place is that of AddAkka.</summary>
internal static class AkkaStop
{
    private static readonly FieldInfo? Shutdown = typeof(AkkaHostedService)
        .GetField(nameof(CoordinatedShutdown), BindingFlags.Instance | BindingFlags.NonPublic);

    /// <summary>Makes that service's stop do nothing, as it does before its start.</summary>
    /// <returns>What the caller must run instead; null if no started system of Akka.Hosting has a database.</returns>
    public static Func<Task>? TakeOver(IEnumerable<IHostedService> services)
    {
        if (services.OfType<AkkaHostedService>().FirstOrDefault() is not { } service
            || Shutdown?.GetValue(service) is not CoordinatedShutdown shutdown
            || !DatabaseRegistry.StartedIn(shutdown.System).Any())
        {
            return null;
        }

        Shutdown.SetValue(service, null);
        return () =>
        {
            // The service reads it again for the exit code.
            Shutdown.SetValue(service, shutdown);
            return shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance);
        };
    }
}
