using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Configuration;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>
/// A second application in a node's process, with an ActorSystem of its own. It has a connection string to the first
/// three nodes, and mirrors.
/// </summary>
internal sealed class Kiosk : IAsyncDisposable
{
    private readonly ActorSystem _system;
    private readonly HarmonyCollections _collections;
    private readonly Wallets _wallets;
    private readonly string _name;
    private long _sales;

    public Kiosk(ShopSettings settings)
    {
        string endpoints = string.Join(',', settings.SeedHosts.Select(ShopSettings.ClientUrl));
        _system = ActorSystem.Create("kiosk", HarmonyConfig.Parse($"""
            akka.loglevel = WARNING
            akka.coordinated-shutdown.run-by-clr-shutdown-hook = off
            akka.extensions = ["HarmonyDB.Persistence.HarmonyPersistenceProvider, HarmonyDB.Persistence"]
            akka.persistence.journal.plugin = akka.persistence.journal.harmony
            harmony.connection-string = {HoconPath.Quote($"Endpoints={endpoints};CaFile={settings.AuthorityFile}")}
            """));
        _collections = new HarmonyCollections(
            HarmonyDb.Connect(_system), new CollectionOptions { Mirrors = [Schema.Wallets, Schema.Sales] });
        _wallets = new Wallets(_collections, new HarmonyEvents(_system), -settings.Seed);
        _name = $"{settings.Seed}";
    }

    /// <summary>Waits for the servers, as a readiness probe would.</summary>
    public Task ConnectAsync() => new Call("connect", isRequest: true)
        .TryAsync(async () => await _collections.Open(Schema.Sales).CountAsync());

    /// <summary>Writes, and checks what the mirror then has. Not thread-safe.</summary>
    /// <param name="stopping">Skips the transfer and the scan, whose timeouts delay the exit in an outage.</param>
    public async Task ServeAsync(CancellationToken stopping)
    {
        long sale = ++_sales;
        var sales = _collections.Open(Schema.Sales, ReadConsistency.Local);
        if (await new Call("write through a server").TryAsync(async () => await sales.SetAsync(_name, sale)))
        {
            await new Call("read a mirror").TryAsync(async () => WrongData.Unless(
                (await sales.TryGetAsync(_name)).Value == sale, "A mirror missed the application's own write."));
        }

        if (!stopping.IsCancellationRequested)
        {
            await _wallets.TransferAsync("transfer through a server");
        }

        if (stopping.IsCancellationRequested)
        {
            return;
        }

        var wallets = _collections.Open(Schema.Wallets, ReadConsistency.Local);
        await new Call("scan a mirror").TryAsync(async () => WrongData.Unless(
            await wallets.ScanAsync().Select(wallet => wallet.Value).SumAsync() == 0,
            "A mirror has half of a transfer."));
    }

    public async ValueTask DisposeAsync() => await _system.Terminate();
}
