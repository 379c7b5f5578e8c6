using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static HarmonyDB.Compatibility.Samples;

namespace HarmonyDB.Compatibility;

/// <summary>The options of values, transactions and the database.</summary>
internal sealed class OptionRows() : RowSet("0.5.0")
{
    private static readonly DictionaryDefinition<string, int> Visits = new("visits");

    private HarmonyCollections Collections => Services.GetRequiredService<HarmonyCollections>();

    public override IEnumerable<Row> Rows() =>
    [
        .. Values(),
        .. Transactions(),
        new("temporary/starts-empty", async () => (await UseTemporaryAsync(), await UseTemporaryAsync())),
    ];

    // Whether a key exists before and after it is written.
    private static async Task<(bool, bool)> UseTemporaryAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("temporary", akka =>
            akka.WithHarmonyDb(db => (db.Temporary, db.Hocon) = (true, "limits.request-timeout = 30s")));
        using IHost host = builder.Build();
        await host.StartAsync();
        var database = host.Services.GetRequiredService<IHarmonyDb>();
        KeyValue? before = await database.GetAsync(Bytes("key"));
        await database.PutAsync(Bytes("key"), Bytes("value"));
        KeyValue? after = await database.GetAsync(Bytes("key"));
        await host.StopAsync();
        return (before is not null, after is not null);
    }

    private IEnumerable<Row> Values()
    {
        var fines = Collections.Open(new DictionaryDefinition<int, Fine>("plain-fines", ValueCodec.PlainJson<Fine>()));
        yield return new("plain-json/derived", () => fines.SetAsync(1, new Fine(1) { Days = 4 }).AsTask(), async () =>
            await fines.TryGetAsync(1));

        var strict = new CollectionOptions { Strict = true };
        yield return new("strict/record", async () => await FailureOfSetAsync("record", Emma, strict));
        yield return new("strict/cut-text", async () => await FailureOfSetAsync("cut-text", Held(CutText), strict));
        yield return new("strict/off", async () =>
        {
            int warnings = 0;
            var options = new CollectionOptions { OnWarning = _ => warnings++ };
            return (await FailureOfSetAsync("off", new Parcel(Emma), options), warnings);
        });
    }

    private Task<string> FailureOfSetAsync<T>(string name, T value, CollectionOptions options) =>
        Row.FailureOfAsync(async () => await new HarmonyCollections(Db, options)
            .Open(new DictionaryDefinition<int, T>($"strict-{name}")).SetAsync(1, value));

    private IEnumerable<Row> Transactions()
    {
        var visits = Collections.Open(Visits);
        yield return new("transaction/outside", () => Row.FailureOfAsync(AbortAsync), async () =>
            (await visits.ContainsKeyAsync("inside"), await visits.ContainsKeyAsync("outside")));

        yield return Increments("local-reads", key => Collections.TransactAsync(
            async scope => await scope.Open(Visits).AddOrUpdateAsync(key, 1, (_, count) => count + 1),
            ReadConsistency.Local));

        yield return Increments("combined", key => visits.AddOrUpdateAsync(key, 1, (_, count) => count + 1).AsTask());

        Task AbortAsync() => Collections.TransactAsync(async _ =>
        {
            await visits.SetAsync("inside", 1);
            await HarmonyCollections.OutsideTransactionAsync(async () => await visits.SetAsync("outside", 1));
            throw new InvalidOperationException("The reader is barred.");
        });

        Row Increments(string key, Func<string, Task<int>> add) => new($"transaction/{key}", () => add(key), async () =>
        {
            (bool found, int before) = await visits.TryGetAsync(key);
            int[] results = await Task.WhenAll(Enumerable.Repeat(key, 4).Select(add));
            return (found, results.Select(result => result - before).Order());
        });
    }

    internal sealed record Parcel(object Content);
}
