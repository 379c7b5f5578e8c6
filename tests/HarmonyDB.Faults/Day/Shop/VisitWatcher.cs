using System.Collections.Concurrent;
using HarmonyDB.Collections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>Watches all counters from the host's start to its stop. An exception stops the host.</summary>
internal sealed class VisitWatcher(IServiceProvider services) : BackgroundService
{
    public ConcurrentDictionary<string, long> Seen { get; } = new();

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var visits = services.GetRequiredService<HarmonyCollections>().Open(Schema.Visits);
        await foreach (DictionaryChange<string, long> change in visits.WatchAsync(cancellationToken: stoppingToken))
        {
            long last = Seen.GetValueOrDefault(change.Key);
            if (!change.IsInitial && change.Value != last + 1)
            {
                new WrongData($"The watch reported {change} after {last}.").Print();
            }

            Seen[change.Key] = change.Value;
        }
    }
}
