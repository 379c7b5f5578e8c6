using HarmonyDB.Client;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.AspNetCore;

/// <summary>Reloads the key ring when the stored keys change.</summary>
internal sealed partial class KeyRingWatcher(
    KeyRepository repository, SharedKeyManager keys, IDataProtectionProvider provider, ILogger<KeyRingWatcher> logger)
    : BackgroundService
{
    private const int MaxKeysPerHour = 100;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        BackgroundWork.Begin();
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await foreach (WatchResponse _ in repository.WatchAsync(stoppingToken).ConfigureAwait(false))
                {
                    await ReloadAsync(stoppingToken).ConfigureAwait(false);
                }
            }
            catch (Exception e) when (e is not OperationCanceledException)
            {
                // A node that stops with its host is no cause for a warning.
                await Task.Delay(RetryDelay, stoppingToken).ConfigureAwait(false);
                LogRetry(e.GetBaseException().Message);
            }
        }
    }

    // The call that finds the ring expired only starts the reload, and uses the old ring. It should not be a user's.
    private async Task ReloadAsync(CancellationToken stoppingToken)
    {
        // While a revocation covers future keys, each reload would create a key, and so cause the next reload.
        if (keys.GetAllKeys().Count(key => key.CreationDate > DateTimeOffset.UtcNow.AddHours(-1)) > MaxKeysPerHour)
        {
            LogTooManyKeys(MaxKeysPerHour);
            return;
        }

        keys.Expire();
        for (int attempt = 1; keys.IsExpired; attempt++)
        {
            provider.CreateProtector(nameof(KeyRingWatcher)).Protect([]);
            await Task.Delay(Backoff.After(attempt), stoppingToken).ConfigureAwait(false);
        }
    }

    [LoggerMessage(1, LogLevel.Warning, "The Data Protection keys could not be read or watched; retrying. {Reason}")]
    private partial void LogRetry(string reason);

    [LoggerMessage(
        2,
        LogLevel.Error,
        "More than {Limit} Data Protection keys were created in an hour, so changes are not reloaded. "
            + "Look for a revocation with a future date, or nodes that cannot decrypt each other's keys.")]
    private partial void LogTooManyKeys(int limit);
}
