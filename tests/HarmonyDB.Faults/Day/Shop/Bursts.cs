using System.Diagnostics;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Persistence;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>Many calls of one kind at once. A call may be rejected without effect; any other failure throws.</summary>
internal sealed class Bursts(IServiceProvider services)
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(10);
    private static readonly DictionaryDefinition<int, int> Rows = new("burst");

    private readonly byte[] _large = RandomNumberGenerator.GetBytes(1_000_000);

    /// <summary>Runs a burst, and says how it went.</summary>
    public Task<string> RunAsync(string kind) => kind switch
    {
        "small" => AtOnceAsync(15_000, i => Get<HarmonyCollections>().Open(Rows).SetAsync(i, i).AsTask()),
        "large" => AtOnceAsync(40, i => Get<IHarmonyDb>().PutAsync("burst"u8.ToArray(), _large)),
        "persist" => AtOnceAsync(5_000, i => StoreAsync(i, "event")),
        "snapshots" => AtOnceAsync(200, i => StoreAsync(i, _large)),
        "expiry" => ExpireAsync(),
        _ => throw new FormatException($"'{kind}' is no burst."),
    };

    private static async Task<string> AtOnceAsync(int count, Func<int, Task> call)
    {
        var clock = Stopwatch.StartNew();
        int done = (await Task.WhenAll(Enumerable.Range(0, count).Select(TryAsync))).Count(isDone => isDone);
        string outcome = $"{done} of {count} calls succeeded in {clock.Elapsed.TotalSeconds:F1} s";
        return done > count / 2 ? outcome : throw new InvalidOperationException($"Only {outcome}.");

        async Task<bool> TryAsync(int i)
        {
            try
            {
                await call(i);
                return true;
            }
            catch (HarmonyException e) when (e is RequestTimeoutException or TooManyRequestsException)
            {
                return false;
            }
        }
    }

    private T Get<T>()
        where T : notnull => services.GetRequiredService<T>();

    private Task<bool> StoreAsync(int actor, object data) =>
        Get<ActorSystem>().ActorOf(Props.Create<Writer>($"burst-{actor}")).Ask<bool>(data, TimeSpan.FromMinutes(2));

    private async Task<string> ExpireAsync()
    {
        IDistributedCache cache = Get<IDistributedCache>();
        var options = new DistributedCacheEntryOptions { AbsoluteExpirationRelativeToNow = Lifetime };
        string outcome = await AtOnceAsync(15_000, i => cache.SetAsync($"burst-{i}", _large[..500], options));
        await Task.Delay(1.5 * Lifetime);
        return outcome;
    }

    /// <summary>Stores a text as an event, or bytes as a snapshot that it deletes again. Then it stops.</summary>
    private sealed class Writer : ReceivePersistentActor
    {
        private IActorRef _caller = ActorRefs.Nobody;

        public Writer(string id)
        {
            PersistenceId = id;
            RecoverAny(_ => { });
            Command<string>(text => Persist(text, _ => End(Sender, true)));
            Command<byte[]>(state =>
            {
                _caller = Sender;
                SaveSnapshot(state);
            });
            Command<SaveSnapshotSuccess>(saved => DeleteSnapshot(saved.Metadata.SequenceNr));
            Command<DeleteSnapshotSuccess>(_ => End(_caller, true));
            Command<SaveSnapshotFailure>(failure => End(_caller, new Status.Failure(new IOException($"{failure}"))));
        }

        public override string PersistenceId { get; }

        private void End(IActorRef caller, object reply)
        {
            caller.Tell(reply);
            Context.Stop(Self);
        }
    }
}
