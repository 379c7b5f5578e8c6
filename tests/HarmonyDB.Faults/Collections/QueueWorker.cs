using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Collections;

/// <summary>
/// A process of the run <c>collections</c> that consumes an ordinary and an ordered queue. It counts each job in the
/// transaction that acknowledges it, and ends when its input closes.
/// </summary>
internal static class QueueWorker
{
    public const string Verb = "collections-worker";

    public static readonly QueueDefinition<long> Jobs =
        new("jobs") { MaxAttempts = int.MaxValue, RetryDelay = TimeSpan.Zero };

    public static readonly QueueDefinition<long> OrderedJobs =
        new("ordered-jobs") { MaxAttempts = int.MaxValue, RetryDelay = TimeSpan.Zero, OrderedBy = KeyOf };

    /// <summary>For each key, its jobs in the order in which they have taken effect.</summary>
    public static readonly Dictionary<string, ListDefinition<long>> Histories = Enumerable.Range(0, Keys)
        .Select(job => KeyOf(job))
        .ToDictionary(key => key, key => new ListDefinition<long>($"history-{key}"));

    /// <summary>How often each job has taken effect.</summary>
    public static readonly DictionaryDefinition<long, int> Effects = new("effects");

    private const int Keys = 5;
    private const int Consumers = 8;
    private static readonly TimeSpan ClaimFor = TimeSpan.FromSeconds(1);

    /// <summary>The queue of a job or a consumer.</summary>
    public static QueueDefinition<long> QueueOf(long number) => number % 2 == 0 ? Jobs : OrderedJobs;

    public static async Task<int> RunAsync(string[] endpoints, TimeSpan clockAhead, int seed)
    {
        using var client = new HarmonyDbClient(new() { Endpoints = endpoints, RequestTimeout = 2 * ClaimFor });
        var collections = new HarmonyCollections(
            client, new CollectionOptions { TimeProvider = new ShiftedTime(clockAhead) });
        await await Task.WhenAny([
            Task.Run(Console.In.ReadToEnd),
            .. Enumerable.Range(0, Consumers).Select(i => ConsumeAsync(collections, QueueOf(i), new Random(seed ^ i))),
        ]);
        return 0;
    }

    private static string KeyOf(long job) => $"{job % Keys}";

    private static async Task ConsumeAsync(HarmonyCollections collections, QueueDefinition<long> jobs, Random random)
    {
        await foreach (Delivery<long> delivery in collections.Open(jobs).ReceiveAsync(ClaimFor, prefetch: 4))
        {
            // The handler takes time, so that faults find it holding claims.
            await Task.Delay(random.Next(40));
            try
            {
                await collections.TransactAsync(async scope =>
                {
                    HarmonyDictionary<long, int> effects = scope.Open(Effects);
                    await effects.SetAsync(delivery.Item, (await effects.TryGetAsync(delivery.Item)).Value + 1);
                    await scope.Open(jobs).AckAsync(delivery);
                    if (jobs == OrderedJobs)
                    {
                        await scope.Open(Histories[KeyOf(delivery.Item)]).AddLastAsync(delivery.Item);
                    }
                });
                JournalNode.Report("ack");
            }
            catch (DeliveryLostException)
            {
                JournalNode.Report("late");
            }
            catch (HarmonyException e) when (e is not CollectionException)
            {
                // The item comes back, unless the commit happened.
            }
        }
    }
}
