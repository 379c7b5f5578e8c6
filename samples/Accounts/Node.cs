using System.Globalization;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Samples.Accounts;

/// <summary>
/// One process of the application. It takes a request from each line of its input, and prints the response.
/// </summary>
internal static class Node
{
    // Shorter than the defaults, so that the demo does not wait long for the killed node's shards.
    private const string Timing = """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.cluster {
          seed-node-timeout = 1s
          gossip-interval = 200ms
          leader-actions-interval = 200ms
          down-removal-margin = 1s
          split-brain-resolver { stable-after = 4s, down-all-when-unstable = off }
          sharding.retry-interval = 500ms
        }
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <summary>Runs until its input ends.</summary>
    public static async Task RunAsync(string directory, int port, IEnumerable<string> seedPorts)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHarmonyDb();
        builder.Services.AddAkka("bank", akka => akka
            .AddHocon(Timing, HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", port)
            .WithClustering(new ClusterOptions
            {
                Roles = ["harmony"],
                SeedNodes = [.. seedPorts.Select(seed => $"akka.tcp://bank@127.0.0.1:{seed}")],
            })
            .WithHarmonyDb(db => db.DataDirectory = directory)
            .WithHarmonyPersistence()
            .WithHarmonyRule<UniqueName>()
            .WithHarmonyRule<DepositOnce>()
            .WithHarmonyProjection<Balances>()
            .WithShardRegion<Account>(
                "accounts",
                id => Props.Create(() => new Account(id)),
                HashCodeMessageExtractor.Create(10, AccountOf),
                new ShardOptions { HandOffStopMessage = new StopEntity() }));

        using IHost host = builder.Build();
        await host.StartAsync();
        IActorRef accounts = host.Services.GetRequiredService<ActorRegistry>().Get<Account>();
        HarmonyProjections projections = host.Services.GetRequiredService<HarmonyProjections>();
        while (Console.ReadLine() is { } line)
        {
            try
            {
                Console.WriteLine(line.Split(' ') switch
                {
                    ["deposit", var id, var deposit, var amount] =>
                        $"{await accounts.Ask<long>(new Deposit(id, deposit, Parse(amount)), Timeout)}",
                    ["name", var id, var name] =>
                        await accounts.Ask<bool>(new Rename(id, name), Timeout) ? "named" : "taken",
                    ["balance", var id] => $"{await accounts.Ask<long>(new GetBalance(id), Timeout)}",
                    ["projected", var id] => $"{await ProjectedAsync(projections, id)}",
                    _ => "usage: deposit ACCOUNT ID AMOUNT | name ACCOUNT NAME | balance ACCOUNT | projected ACCOUNT",
                });
            }
            catch (Exception e) when (e is AskTimeoutException or OperationCanceledException or HarmonyException
                or FormatException)
            {
                Console.WriteLine($"error: {e.Message.ReplaceLineEndings(" ")}");
            }
        }

        await host.StopAsync();
    }

    private static string? AccountOf(object message) => message switch
    {
        Deposit deposit => deposit.Account,
        Rename rename => rename.Account,
        GetBalance get => get.Account,
        _ => null,
    };

    // After the wait, the read model has every deposit that was acknowledged.
    private static async Task<long> ProjectedAsync(HarmonyProjections projections, string account)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        await projections.WaitAsync("balances", deadline.Token);
        return (await projections.ReadModel("balances").Open(Balances.ByAccount).TryGetAsync(account)).Value;
    }

    private static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
}
