using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Event;
using HarmonyDB.Client;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>Keeps an application off a journal that a move from SQL has filled only in part. Thread-safe.</summary>
internal sealed class UnfinishedMove(PluginSettings settings)
{
    /// <summary>A stream without events, which exists only from the first write of a run to its end.</summary>
    public const string Stream = "harmony-move-unfinished";

    /// <summary>The journal's setting that turns the check off.</summary>
    public const string Override = "allow-unfinished-move";

    private static readonly TimeSpan MaxStartDelay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);

    private volatile bool _hasPassed = settings.AllowsUnfinishedMove;

    /// <summary>
    /// Fails the start of a host with a lone member. No other start waits for a quorum, so that host is stopped later.
    /// </summary>
    public static async Task GuardHostAsync(ActorSystem system, string pluginId)
    {
        if (!PluginSettings.IsOurs(system.Settings.Config, pluginId))
        {
            return;
        }

        var settings = PluginSettings.From(system, pluginId);
        IHarmonyDb database = HarmonyDb.Connect(system, settings.Database);
        Task<ConfigurationException?> check = new UnfinishedMove(settings).FindAsync(system, database);
        bool isLone =
            database is HarmonyDb { Settings.All: { Members.Count: <= 1, Discovery.IsOn: false, Joins: false } };
        if (!isLone || await Task.WhenAny(check, Task.Delay(MaxStartDelay)).ConfigureAwait(false) != check)
        {
            _ = StopHostAsync(system, check);
        }
        else if (await check.ConfigureAwait(false) is { } refusal)
        {
            throw refusal;
        }
    }

    /// <summary>Reads the journal until it has once been found complete.</summary>
    /// <exception cref="ConfigurationException">It is not.</exception>
    public async ValueTask CheckAsync(IEventStreams streams, CancellationToken token)
    {
        if (_hasPassed)
        {
            return;
        }

        if ((await streams.GetAsync(Stream, token).ConfigureAwait(false)).HighestSequenceNumber > 0)
        {
            throw new ConfigurationException(
                $"A move from SQL into the journal of {settings.PluginId} is running, was interrupted or has failed, "
                + "so events are missing, and writers would reuse their numbers. Run harmony-move until its exit code "
                + $"is 0. To use the journal as it is, set {settings.PluginId}.{Override} = on.");
        }

        _hasPassed = true;
    }

    /// <summary>The same before an append, whose login need not be allowed to read the journal.</summary>
    public async ValueTask CheckIfReadableAsync(IEventStreams streams, CancellationToken token)
    {
        try
        {
            await CheckAsync(streams, token).ConfigureAwait(false);
        }
        catch (AuthException e) when (e.Reason == AuthRefusal.PermissionDenied)
        {
            // It cannot find out, and the commit checks its right to write.
        }
    }

    private static async Task StopHostAsync(ActorSystem system, Task<ConfigurationException?> check)
    {
        if (await check.ConfigureAwait(false) is { } refusal)
        {
            system.Log.Error(refusal, "The host stops. {0}", refusal.Message);
            Environment.ExitCode = Environment.ExitCode == 0 ? 1 : Environment.ExitCode;
            DependencyResolver.For(system).Resolver.GetService<IHostApplicationLifetime>()?.StopApplication();
        }
    }

    private async Task<ConfigurationException?> FindAsync(ActorSystem system, IHarmonyDb database)
    {
        while (!system.WhenTerminated.IsCompleted)
        {
            try
            {
                IEventStreams streams = database.WithTimeout(settings.CallTimeout).Streams(settings.JournalName);
                await CheckAsync(streams, CancellationToken.None).ConfigureAwait(false);
                break;
            }
            catch (ConfigurationException refusal)
            {
                return refusal;
            }
            catch (HarmonyException e) when (e.IsTransient && e is not NodeStoppedException)
            {
                await Task.Delay(RetryPause).ConfigureAwait(false);
            }
            catch (Exception e) when (e is HarmonyException or ObjectDisposedException or OperationCanceledException)
            {
                // The first recovery checks again.
                break;
            }
        }

        return null;
    }
}
