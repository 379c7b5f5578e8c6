using System.Globalization;
using System.Text;
using HarmonyDB.Client;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Samples.LeaderElection;

/// <summary>A service that runs in every host and works in one of them at a time.</summary>
internal sealed class Worker : BackgroundService
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);
    private static readonly byte[] ResultKey = "/work/result"u8.ToArray();

    private readonly HarmonyDb _database;
    private volatile Leadership? _latest;

    /// <summary>Creates the service; the host does.</summary>
    public Worker(HarmonyDb database)
    {
        _database = database;
    }

    /// <summary>The latest leadership under which it has done some work; null before the first.</summary>
    public Leadership? Latest => _latest;

    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var election = new Election(_database, "worker", _database.Settings.Name);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                var leadership = await election.CampaignAsync(stoppingToken);
                Console.WriteLine($"{_database.Settings.Name} is elected, token {leadership.Token}");
                await LeadAsync(leadership, stoppingToken);
            }
            catch (HarmonyException failure) when (failure is not NodeStoppedException)
            {
                Console.WriteLine($"{_database.Settings.Name} campaigns again: {failure.Message}");
                await Task.Delay(PauseAfterFailure, stoppingToken);
            }
        }
    }

    // The work ends when leadership does, and the other way round.
    private async Task LeadAsync(Leadership leadership, CancellationToken stoppingToken)
    {
        using var term = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken);
        var kept = leadership.KeepAsync(term.Token);
        var work = WorkAsync(leadership, term.Token);
        try
        {
            await await Task.WhenAny(kept, work);
        }
        finally
        {
            await term.CancelAsync();
            await Task.WhenAll(kept, work).ContinueWith(_ => { }, TaskScheduler.Default);

            // The next one need not wait. The host may be stopping, and the database is not yet.
            await leadership.ResignAsync();
        }
    }

    private async Task WorkAsync(Leadership leadership, CancellationToken cancellationToken)
    {
        var value = Encoding.UTF8.GetBytes(leadership.Token.ToString(CultureInfo.InvariantCulture));
        while (await leadership.PutAsync(ResultKey, value, cancellationToken))
        {
            _latest = leadership;
            await Task.Delay(Pause, cancellationToken);
        }
    }
}
