using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using static HarmonyDB.Persistence.Tests.RandomValues;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// A value of a random type reads back equal, or its write is refused. HARMONY_SEEDS sets their number.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class RandomValueTests
{
    // Its value has a default that Akka.NET's JSON reads only if it is left out.
    private const int DefaultPair = 4687;

    private static readonly int Seeds =
        int.TryParse(Environment.GetEnvironmentVariable("HARMONY_SEEDS"), out int seeds) ? seeds : 300;

    [Fact]
    public void EachForm_IsEqualOrRefused_AndRefusesNothingThatAkkaKeeps()
    {
        using var system = ActorSystem.Create("values", "akka.loglevel = OFF");
        var codec = PayloadCodec.Of(system);
        List<string> wrong = [];
        HashSet<int> forms = [];
        foreach (int seed in Enumerable.Range(0, Seeds).Append(DefaultPair))
        {
            object value = new RandomValues(seed).Next();
            string written = Describe(value);
            bool isKeptByAkka = Attempt(() => ThroughAkka(value)) == written;
            foreach (bool mayUseNewForms in (bool[])[true, false])
            {
                string? read = UnlessRefused(() =>
                {
                    Payload payload = codec.Write(value, null, mayUseNewForms, WritePolicy.Default);
                    forms.Add(payload.SerializerId);
                    Assert.Equal(written, mayUseNewForms ? written : Describe(ReadByAkka(payload)));
                    return () => codec.Read(payload.SerializerId, payload.Manifest, payload.Bytes);
                });
                if (read is null ? isKeptByAkka : read != written)
                {
                    wrong.Add($"seed {seed}, new forms {mayUseNewForms}: {written} is {read ?? "refused"}");
                }
            }
        }

        Assert.True(wrong is [], string.Join('\n', wrong.Take(20)));
        Assert.Equal([SerializerIds.AkkaJson, SerializerIds.PlainJson, SerializerIds.TypedJson], forms.Order());

        object ThroughAkka(object value) => ReadByAkka(new(1, "", system.Serialization.Serialize(value)));

        object ReadByAkka(Payload payload) => system.Serialization.Deserialize(payload.Bytes, payload.SerializerId, "");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task EachRoute_IsEqualOrRefused(bool isConnected)
    {
        await using var nodes = new TestNodes { IsConnected = isConnected };
        Action<HarmonyDbOptions> database = await nodes.DatabaseAsync("data");
        ActorSystem system = await nodes.StartAsync(akka => akka
            .WithHarmonyDb(database).WithHarmonyCollections().WithHarmonyPersistence()
            .WithHarmonyProjection<Copies>()
            .WithHarmonyReminders(options => options.AddActor<Copies>("values")));
        var routes = new Routes(new Plugins(system), nodes.HostOf(system).Services, nodes.Server ?? system);
        List<string> wrong = [];
        Dictionary<string, int> accepted = [];
        int count = Seeds / 6;
        for (int seed = isConnected ? count : 0; seed < (isConnected ? 2 * count : count); seed++)
        {
            object value = new RandomValues(seed).Next();
            foreach ((string route, Func<Task<Func<Task<object?>>>> write) in routes.Of(value, $"v{seed}"))
            {
                Task<Func<Task<object?>>> written = write();
                if (await Record.ExceptionAsync(() => written) is { } refusal)
                {
                    Assert.IsType<NotSupportedException>(refusal);
                    continue;
                }

                accepted[route] = accepted.GetValueOrDefault(route) + 1;
                if (Describe(await (await written)()) is var read && read != Describe(value))
                {
                    wrong.Add($"seed {seed}, {route}: {Describe(value)} is {read}");
                }
            }
        }

        Assert.True(wrong is [], string.Join('\n', wrong.Take(20)));
        Assert.Equal(9, accepted.Count(route => route.Value > count / 5));
    }

    private static string? Attempt(Func<object> read)
    {
        try
        {
            return Describe(read());
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    private static string? UnlessRefused(Func<Func<object>> write)
    {
        Func<object> read;
        try
        {
            read = write();
        }
        catch (NotSupportedException)
        {
            return null;
        }

        return Attempt(read) ?? "unreadable";
    }

    /// <summary>Runs the write that a test has left for an event, in its read model.</summary>
    public sealed class Copies() : ReadModelProjection("copies")
    {
        public static readonly ConcurrentDictionary<string, Func<ICollectionScope, Task>> Writes = [];

        public override async ValueTask HandleAsync(EventEnvelope e, ICollectionScope model, CancellationToken token) =>
            await (Writes.TryRemove(e.PersistenceId, out var write) ? write(model) : Task.CompletedTask);
    }

    /// <summary>Each route writes a value, and returns the read.</summary>
    public sealed class Routes(Plugins plugins, IServiceProvider services, ActorSystem member)
    {
        private readonly HarmonyCollections _collections = services.GetRequiredService<HarmonyCollections>();

        public (string, Func<Task<Func<Task<object?>>>>)[] Of(object value, string name) =>
            ((string, Func<Task<Func<Task<object?>>>>)[])typeof(Routes).GetMethod(nameof(OfType))!
                .MakeGenericMethod(value.GetType()).Invoke(this, [value, name])!;

        public (string, Func<Task<Func<Task<object?>>>>)[] OfType<T>(T value, string name)
            where T : notnull =>
        [
            ("persist", () => PersistAsync(value, $"{name}-actor")),
            ("snapshot", () => SaveAsync(value, $"{name}-state")),
            ("transaction", () => AppendAsync(value, $"{name}-stream")),
            ("repair", () => RepairAsync(value, $"{name}-repaired")),
            ("reminder", () => RemindAsync(value, name)),
            ("dictionary", () => SetAsync(value, $"{name}-dictionary")),
            ("list", () => AddAsync(value, $"{name}-list")),
            ("queue", () => EnqueueAsync(value, $"{name}-queue")),
            ("read model", () => ProjectAsync(value, $"{name}-model")),
        ];

        private async Task<Func<Task<object?>>> PersistAsync(object value, string id)
        {
            await plugins.Start(id).PersistAsync(value);
            return async () => (await plugins.Start(id).StateAsync()).Single();
        }

        private async Task<Func<Task<object?>>> SaveAsync(object value, string id)
        {
            IActorRef store = Akka.Persistence.Persistence.Instance.Apply(plugins.System).SnapshotStoreFor("");
            object response = await store.Ask(new SaveSnapshot(new(id, 1, DateTime.UtcNow), value), Plugins.Timeout);
            return response is SaveSnapshotFailure failure
                ? throw failure.Cause
                : async () => (await plugins.LoadAsync(id))?.Snapshot;
        }

        private async Task<Func<Task<object?>>> AppendAsync(object value, string id)
        {
            var events = services.GetRequiredService<HarmonyEvents>();
            await _collections.TransactAsync(async scope => await events.In(scope).AppendAsync(id, value));
            return async () =>
                (await _collections.TransactAsync(scope => events.In(scope).ReadAsync(id).AsTask()))[0].Event;
        }

        private async Task<Func<Task<object?>>> RepairAsync(object value, string id)
        {
            await AppendAsync(value, $"{id}-source");
            await AppendAsync("wrong", id);
            var repairs = new JournalRepairs(HarmonyDb.Connect(member), "");
            var payload = StoredPayload.Decode((await repairs.ReadAsync($"{id}-source", 1))!.Data);
            await repairs.ReplacePayloadAsync(
                (await repairs.ReadAsync(id, 1))!, payload, new("test") { KeepsMeaning = true });
            return async () => (await plugins.PayloadsAsync(id)).Single();
        }

        private async Task<Func<Task<object?>>> RemindAsync(object value, string name)
        {
            ActorReminders reminders = services.GetRequiredService<HarmonyReminders>().ForActor<Copies>();
            await reminders.ScheduleAsync(name, value, TimeSpan.FromDays(1));
            return async () => (await reminders.GetAsync(name))!.Message;
        }

        private async Task<Func<Task<object?>>> SetAsync<T>(T value, string name)
        {
            var values = _collections.Open(new DictionaryDefinition<int, T>(name));
            await values.SetAsync(1, value);
            return async () => (await values.TryGetAsync(1)).Value;
        }

        private async Task<Func<Task<object?>>> AddAsync<T>(T value, string name)
        {
            HarmonyList<T> list = _collections.Open(new ListDefinition<T>(name));
            await list.AddLastAsync(value);
            return async () => await list.RangeAsync(..).SingleAsync();
        }

        private async Task<Func<Task<object?>>> EnqueueAsync<T>(T value, string name)
        {
            HarmonyQueue<T> queue = _collections.Open(new QueueDefinition<T>(name));
            string id = await queue.EnqueueAsync(value);
            return async () => (await queue.PeekAsync(id))!.Item;
        }

        private async Task<Func<Task<object?>>> ProjectAsync<T>(T value, string name)
        {
            var definition = new DictionaryDefinition<int, T>(name);
            var projections = services.GetRequiredService<HarmonyProjections>();
            Exception? refusal = null;
            Copies.Writes[name] = async model =>
                refusal = await Record.ExceptionAsync(async () => await model.Open(definition).SetAsync(1, value));
            await AppendAsync("copy", name);
            await projections.WaitAsync("copies").WaitAsync(Plugins.Timeout);
            return refusal is not null
                ? throw refusal
                : async () => (await projections.ReadModel("copies").Open(definition).TryGetAsync(1)).Value;
        }
    }
}
