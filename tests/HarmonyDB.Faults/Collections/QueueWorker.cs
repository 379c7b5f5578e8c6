using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Collections;

/// <summary>
/// A process of the run <c>collections</c> that consumes a queue. It counts each job in the transaction that
/// acknowledges it, and ends when its input closes.
/// </summary>
internal static class QueueWorker
{
    public const string Verb = "collections-worker";

    public static readonly QueueDefinition<long> Jobs =
        new("jobs") { MaxAttempts = int.MaxValue, RetryDelay = TimeSpan.Zero };

    /// <summary>How often each job has taken effect.</summary>
    public static readonly DictionaryDefinition<long, int> Effects = new("effects");

    private const int Consumers = 4;
    private static readonly TimeSpan ClaimFor = TimeSpan.FromSeconds(1);

    public static async Task<int> RunAsync(string[] endpoints, TimeSpan clockAhead, int seed)
    {
        using var client = new HarmonyDbClient(new() { Endpoints = endpoints, RequestTimeout = 2 * ClaimFor });
        var collections = new HarmonyCollections(
            client, new CollectionOptions { TimeProvider = new ShiftedTime(clockAhead) });
        await await Task.WhenAny([
            Task.Run(Console.In.ReadToEnd),
            .. Enumerable.Range(0, Consumers).Select(i => ConsumeAsync(collections, new Random(seed ^ i))),
        ]);
        return 0;
    }

    private static async Task ConsumeAsync(HarmonyCollections collections, Random random)
    {
        await foreach (Delivery<long> delivery in collections.Open(Jobs).ReceiveAsync(ClaimFor, prefetch: 4))
        {
            // The handler takes time, so that faults find it holding claims.
            await Task.Delay(random.Next(40));
            try
            {
                await collections.TransactAsync(async scope =>
                {
                    HarmonyDictionary<long, int> effects = scope.Open(Effects);
                    await effects.SetAsync(delivery.Item, (await effects.TryGetAsync(delivery.Item)).Value + 1);
                    await scope.Open(Jobs).AckAsync(delivery);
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
