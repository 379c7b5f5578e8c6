using System.Diagnostics;
using System.Text;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace HarmonyDB.Benchmarks.Projections;

/// <summary>Sends deposits to accounts in turn, on a schedule, and watches their <see cref="Balances"/>.</summary>
internal sealed class PacedDeposits(IHarmonyDb database, string projection, IActorRef[] accounts)
{
    private const int Accounts = 1000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    /// <summary>Starts the accounts, and waits until each has a document.</summary>
    public static async Task<PacedDeposits> StartAsync(ActorSystem system, string projection)
    {
        string run = Guid.NewGuid().ToString("N")[..8];
        IActorRef[] accounts =
            [.. Enumerable.Range(0, Accounts).Select(i => system.ActorOf(Props.Create<Account>($"{run}-{i}")))];
        await Task.WhenAll(accounts.Select(account => account.Ask<long>(new Deposited(0, 0), Timeout)));
        await new HarmonyProjections(system).WaitAsync(projection);
        return new PacedDeposits(HarmonyDb.Connect(system).WithTimeout(Timeout), projection, accounts);
    }

    /// <summary>Each event's milliseconds from its sending until this node has applied its change.</summary>
    public async Task<double[]> MeasureAsync(int events, int perSecond)
    {
        // It stays sorted while it is filled.
        long[] sent = [.. Enumerable.Repeat(long.MaxValue, events)];
        Task<double[]> seen = WatchAsync(sent, (await database.StatusAsync()).Header.Revision + 1);
        await Task.Factory.StartNew(
            () => Send(sent, perSecond), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        return await seen.WaitAsync(Timeout);
    }

    private void Send(long[] sent, int perSecond)
    {
        long started = Stopwatch.GetTimestamp();
        long now = started;
        for (int i = 0; i < sent.Length; i++)
        {
            while (Stopwatch.GetElapsedTime(started).TotalSeconds * perSecond < i)
            {
                Thread.Sleep(1);
            }

            // The time also identifies the event.
            sent[i] = now = Math.Max(now + 1, Stopwatch.GetTimestamp());
            accounts[i % Accounts].Tell(new Deposited(1, now));
        }
    }

    private async Task<double[]> WatchAsync(long[] sent, long revision)
    {
        byte[] prefix =
            Encoding.UTF8.GetBytes($"/harmony/projections/data/{projection}/1/{Balances.ByAccount.Name}/e/");
        var watch = new WatchRequest(prefix, RangeEnd.OfPrefix(prefix)) { StartRevision = revision };
        double[] latencies = new double[sent.Length];
        int missing = sent.Length;
        await foreach (var change in database.WatchAsync(watch).SelectMany(response => response.Events))
        {
            // A projection that lags turns several events of an account into one change.
            int last = Array.BinarySearch(sent, Balances.ByAccount.Codec.Decode(change.KeyValue.Value.Span).Sent);
            for (int i = last; i >= 0 && latencies[i] == 0; i -= Accounts)
            {
                latencies[i] = Stopwatch.GetElapsedTime(sent[i]).TotalMilliseconds;
                missing--;
            }

            if (missing == 0)
            {
                return latencies;
            }
        }

        throw new InvalidOperationException($"The watch ended before {missing} events had reached the read model.");
    }
}
