using System.Diagnostics;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Sql;
using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>What a new database costs the host that embeds it, against Akka.Persistence.Sql on SQLite.</summary>
internal sealed class GuestBenchmark(Arguments arguments, CancellationToken cancellationToken)
{
    public const string Verb = "guest";

    private const string DiskFigure = "guest-disk-mib";
    private const string StartFigure = "guest-start";
    private const int WarmUpRounds = 5;
    private const long SynchronousFull = 2;

    private static readonly ClusterFigure[] All =
    [
        new(DiskFigure, Verb, "the data directory with one event", 16, IsCeiling: true),
        new(StartFigure, Verb, "a further host's time to its first event, over that on SQLite", 1, IsCeiling: true),
    ];

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool check)
    {
        List<(Cost Ours, Cost Peer)> rounds = [];
        while (rounds.Count < WarmUpRounds + arguments.Number("--rounds", 31, 1, 1000))
        {
            (Cost ours, Cost peer) = (await MeasureAsync(UseHarmony), await MeasureAsync(UseSqlite));
            rounds.Add((ours, peer));
            Console.WriteLine($"round {rounds.Count}: {ours.Milliseconds:F1} ms, SQLite {peer.Milliseconds:F1} ms");
        }

        rounds.RemoveRange(0, WarmUpRounds);
        var figures = new Figures();
        figures.Add(DiskFigure, rounds.Max(r => r.Ours.Mebibytes), "MiB");
        figures.Add("guest-start-ms", Quantile.Median(rounds.Select(r => r.Ours.Milliseconds)), "ms");
        figures.Add("guest-peer-start-ms", Quantile.Median(rounds.Select(r => r.Peer.Milliseconds)), "ms");
        figures.Add(StartFigure, Quantile.Median(rounds.Select(r => r.Ours.Milliseconds / r.Peer.Milliseconds)), "x");
        return ClusterFigure.Report(figures, check, All);
    }

    private static void UseHarmony(AkkaConfigurationBuilder akka, string directory) =>
        akka.WithHarmonyDb(db => db.DataDirectory = directory).WithHarmonyPersistence();

    private static void UseSqlite(AkkaConfigurationBuilder akka, string directory)
    {
        string source = $"Data Source={Path.Combine(Directory.CreateDirectory(directory).FullName, "journal.db")}";
        using var connection = new SqliteConnection(source);
        connection.Open();
        using var enableLog = new SqliteCommand("pragma journal_mode = wal", connection);
        using var readDurability = new SqliteCommand("pragma synchronous", connection);
        if (enableLog.ExecuteScalar() is not "wal" || readDurability.ExecuteScalar() is not SynchronousFull)
        {
            throw new InvalidOperationException("This SQLite does not flush a write-ahead log at each commit.");
        }

        string plugin = $$"""
            { connection-string = {{HoconPath.Quote(source)}}, provider-name = "SQLite.MS", auto-initialize = true }
            """;
        string settings = $$"""
            akka.persistence {
              journal { plugin = "akka.persistence.journal.sql", sql {{plugin}} }
              snapshot-store { plugin = "akka.persistence.snapshot-store.sql", sql {{plugin}} }
            }
            """;
        akka.AddHocon(settings, HoconAddMode.Prepend)
            .AddHocon(SqlPersistence.DefaultConfiguration, HoconAddMode.Append);
    }

    private async Task<Cost> MeasureAsync(Action<AkkaConfigurationBuilder, string> useJournal)
    {
        DirectoryInfo root = Directory.CreateDirectory(
            Path.Combine(arguments.Text("--dir", Path.GetTempPath()), $"harmony-guest-{Guid.NewGuid():n}"));
        try
        {
            // Neither side pays for the other's garbage.
            GC.Collect();
            long started = Stopwatch.GetTimestamp();
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddAkka("guest", akka => useJournal(
                akka.AddHocon("akka.loglevel = ERROR", HoconAddMode.Prepend), Path.Combine(root.FullName, "data")));
            using IHost host = builder.Build();
            await host.StartAsync(cancellationToken);
            IActorRef writer = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Echo()));
            await writer.Ask<string>("event", TimeSpan.FromSeconds(30), cancellationToken);
            TimeSpan elapsed = Stopwatch.GetElapsedTime(started);

            double bytes = root.EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
            await host.StopAsync(cancellationToken);
            return new Cost(elapsed.TotalMilliseconds, bytes / (1 << 20));
        }
        finally
        {
            SqliteConnection.ClearAllPools();
            root.Delete(recursive: true);
        }
    }

    private readonly record struct Cost(double Milliseconds, double Mebibytes);

    private sealed class Echo : ReceivePersistentActor
    {
        public Echo() => Command<string>(text => Persist(text, stored => Sender.Tell(stored)));

        public override string PersistenceId => "echo";
    }
}
