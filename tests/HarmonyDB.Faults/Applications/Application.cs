using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Hosting.SBR;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Coordination;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Faults.Applications;

/// <summary>
/// A node: an Akka.NET application that prints <see cref="Report"/>s, and ends when its input closes.
/// </summary>
internal sealed class Application(ActorSystem system, IHarmonyDb database)
{
    public const string Verb = "application";
    public const string SystemName = "shop";

    /// <summary>A lease that its holder never releases.</summary>
    public const string KeptLease = "kept";

    /// <summary>A lease that changes hands all the time.</summary>
    public const string ContestedLease = "contested";

    public const string SingletonLease = $"{SystemName}-singleton-akka://{SystemName}/user/one";

    public static readonly TimeSpan BlockTime = TimeSpan.FromSeconds(3);

    private long _writes;

    public static async Task<int> RunAsync(string json)
    {
        NodeSettings settings = JsonSerializer.Deserialize<NodeSettings>(json)!;
        ApplicationHost.ReadCommands(BlockPool, ended: () => Process.GetCurrentProcess().Kill());
        using IHost host = await ApplicationHost.StartAsync(SystemName, settings.Hocon, a => Configure(a, settings));
        var application = new Application(host.GetSystem(), host.Services.GetRequiredService<IHarmonyDb>());
        new Thread(application.Observe) { IsBackground = true }.Start();
        Task work = settings.UsesLeases
            ? Task.WhenAny(application.CompeteAsync(KeptLease), application.CompeteAsync(ContestedLease)).Unwrap()
            : application.WriteAsync();
        await await Task.WhenAny(work, host.WaitForShutdownAsync());
        return Environment.ExitCode;
    }

    private static AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka, NodeSettings settings)
    {
        var lease = new HarmonyLeaseOption();
        akka.WithRemoting(settings.Host, settings.Port)
            .WithClustering(new()
            {
                SeedNodes = settings.Seeds,
                Roles = [settings.HoldsData ? "harmony" : "web"],
                SplitBrainResolver = settings.UsesLeases
                    ? new LeaseMajorityOption { LeaseImplementation = lease }
                    : null,
            })
            .WithHarmonyDb(db => db.DataDirectory = settings.Directory);
        return !settings.UsesLeases ? akka : akka
            .WithHarmonyLease()
            .WithSingleton<Singleton>(
                "one",
                Props.Create<Singleton>(),
                new() { LeaseImplementation = lease, LeaseRetryInterval = TimeSpan.FromMilliseconds(300) },
                createProxyToo: false);
    }

    private static void Print(Report report) => Console.WriteLine(JsonSerializer.Serialize(report));

    private static void BlockPool(string taskCount)
    {
        Task.WaitAll(Enumerable.Range(0, int.Parse(taskCount, CultureInfo.InvariantCulture))
            .Select(_ => Task.Run(() => Thread.Sleep(BlockTime))));
        Print(new UnblockedReport());
    }

    private void Observe()
    {
        var cluster = Cluster.Get(system);
        for (long turn = 0; ; turn++, Thread.Sleep(20))
        {
            foreach (string lease in (string[])[KeptLease, ContestedLease, SingletonLease])
            {
                long before = Stopwatch.GetTimestamp();
                if (HarmonyLease.TokenOf(system, lease) is { } token)
                {
                    Print(new HeldReport(lease, token.Value, before, Stopwatch.GetTimestamp()));
                }
            }

            if (turn % 5 == 0)
            {
                long at = Stopwatch.GetTimestamp();
                ClusterEvent.CurrentClusterState state = cluster.State;
                NodeStatus? raft = (database as HarmonyDb)?.StatusAsync() is { IsCompletedSuccessfully: true } status
                    ? status.Result
                    : null;
                bool areAllUp = state.Unreachable.IsEmpty && state.Members.All(m => m.Status == MemberStatus.Up);
                Print(new StatusReport(
                    at, state.Members.Count, areAllUp, raft?.Role == "Leader", raft?.Header.RaftTerm ?? 0, _writes));
            }
        }
    }

    private async Task CompeteAsync(string name)
    {
        Lease lease = LeaseProvider.Get(system)
            .GetLease(name, HarmonyLease.ConfigPath, $"{Cluster.Get(system).SelfAddress}");
        while (true)
        {
            try
            {
                if (await lease.Acquire() && name == ContestedLease)
                {
                    await Task.Delay(Random.Shared.Next(50, 300));
                    await lease.Release();
                }
            }
            catch (Akka.Coordination.LeaseException)
            {
                // This node reaches no quorum, or is stopping.
            }

            await Task.Delay(Random.Shared.Next(100, 300));
        }
    }

    private async Task WriteAsync()
    {
        for (IHarmonyDb patient = database.WithTimeout(TimeSpan.FromMinutes(2)); ; await Task.Delay(20))
        {
            await patient.PutAsync("key"u8.ToArray(), "value"u8.ToArray());
            Interlocked.Increment(ref _writes);
        }
    }

    private sealed class Singleton : ReceiveActor
    {
        protected override void PreStart() => Print(new SingletonReport(Runs: true, Stopwatch.GetTimestamp()));

        protected override void PostStop() => Print(new SingletonReport(Runs: false, Stopwatch.GetTimestamp()));
    }
}
