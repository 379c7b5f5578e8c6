using System.Text.Json;
using Akka.Configuration;
using HarmonyDB.Client;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Keys, transactions, leases and watches.</summary>
internal sealed class KeyspaceRows() : RowSet("0.1.0")
{
    public override void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets)
    {
        // The rows of later releases start the node with Akka.Hosting.
        if (sets.All(set => set.Since == Since))
        {
            services.AddHarmonyDb(options => options.Configuration = ConfigurationFactory.ParseString($$"""
                harmony {
                  name = only
                  data-dir = {{JsonSerializer.Serialize(node.Directory)}}
                  cluster.members = [{ name = only, raft-address = "127.0.0.1:{{node.Port}}" }]
                  log.segment-bytes = 4MiB
                  limits.request-timeout = 30s
                }
                """));
        }
    }

    public override IEnumerable<Row> Rows() => [.. Keys(), .. Transactions(), .. Leases(), .. Watches()];

    private static RangeRequest Under(string prefix) => new(Bytes(prefix), RangeEnd.OfPrefix(Bytes(prefix)));

    private static string Show(KeyValue? pair) =>
        pair is null ? "none" : $"{Text(pair.Key)}={Text(pair.Value)} v{pair.Version}";

    private IEnumerable<Row> Keys()
    {
        yield return new("keys/overwrite", () => PutAsync("a=1", "a=2"), async () => Show(await GetAsync("a")));
        yield return new("keys/empty-value", () => PutAsync("b="), async () => Show(await GetAsync("b")));
        yield return new("keys/missing", async () => Show(await GetAsync("missing")));
        yield return new("keys/empty-key", async () => await Row.FailureOfAsync(() => PutAsync("=1")));
        yield return new("keys/large-value", () => Db.PutAsync(Bytes("large"), new byte[1 << 20]), async () =>
            (await GetAsync("large"))!.Value.Length);
        yield return new("keys/sorted-page", () => PutAsync("c/1=y", "c/2=z", "c/3=x"), async () =>
        {
            RangeResult page = await Db.RangeAsync(Under("c/") with { Limit = 2, SortTarget = RangeSortTarget.Value });
            return (page.KeyValues.Select(Show), page.More, page.Count);
        });
        yield return new("keys/scan", () => PutAsync("d/é=1", "d/z=2", "d/Z=3"), async () =>
            await Db.ScanAsync(new(Bytes("d/"), Bytes("d0")) { PageKeysMaximum = 2 }).Select(Show).ToListAsync());
        yield return new("keys/history", () => PutAsync("e/1=old", "e/1=new"), async () =>
        {
            long created = (await GetAsync("e/1"))!.CreateRevision;
            return (await Db.RangeAsync(Under("e/") with { Revision = created })).KeyValues.Select(Show);
        });
        yield return new("keys/future-revision", async () =>
            await Row.FailureOfAsync(() => Db.RangeAsync(Under("e/") with { Revision = 1L << 50 })));
        yield return new("keys/delete-range", async () =>
        {
            await PutAsync("f/1=x", "f/2=y");
            var result = await Db.DeleteRangeAsync(new(Bytes("f/"), Bytes("f0")) { PreviousKeyValues = true });
            return (result.Deleted, result.Previous.Select(Show));
        });
    }

    private IEnumerable<Row> Transactions()
    {
        yield return new("txn/compare-and-swap", () => PutAsync("g=1"), async () =>
        {
            KeyValue read = (await GetAsync("g"))!;
            var swap = new TxnRequest
            {
                Compares = [TxnCompare.ModRevision(read.Key, TxnCompareResult.Equal, read.ModRevision)],
                Success = [new PutRequest(read.Key, Bytes("2"))],
                Failure = [new RangeRequest(read.Key)],
            };
            (TxnResult first, TxnResult second) = (await Db.TxnAsync(swap), await Db.TxnAsync(swap));
            return (first.Succeeded, second.Succeeded, Text(((RangeResult)second.Results[0]).KeyValues[0].Value));
        });

        var put = new PutRequest(Bytes("h/1"), Bytes("x"));
        var nested = new TxnRequest { Success = [put, new TxnRequest { Success = [put with { Key = Bytes("h/2") }] }] };
        yield return new("txn/one-revision", () => Db.TxnAsync(nested), async () =>
            (await GetAsync("h/2"))!.ModRevision - (await GetAsync("h/1"))!.ModRevision);
        yield return new("txn/key-twice", async () =>
            await Row.FailureOfAsync(() => Db.TxnAsync(new() { Success = [put, put] })));
    }

    private IEnumerable<Row> Leases()
    {
        yield return new("lease/keep-alive", () => LeaseAsync(11, "i"), async () =>
        {
            TimeToLiveResult lease = await Db.TimeToLiveAsync(new(11) { Keys = true });
            return (lease.Granted, lease.Keys.Select(Text), (await Db.KeepAliveAsync(11)).TimeToLive);
        });
        yield return new("lease/revoke", () => LeaseAsync(12, "j"), async () =>
        {
            var seen = ((await Db.RevokeLeaseAsync(12)).Deleted, Show(await GetAsync("j")));
            await LeaseAsync(12, "j");
            return seen;
        });
        yield return new("lease/unknown", async () =>
            await Row.FailureOfAsync(() => Db.PutAsync(new PutRequest(Bytes("k"), Bytes("")) { Lease = 13 })));
    }

    private IEnumerable<Row> Watches()
    {
        yield return new("watch/from-history", () => PutAsync("l=1", "l=2"), async () =>
        {
            long created = (await GetAsync("l"))!.CreateRevision;
            return await Db.WatchAsync(new(Bytes("l")) { StartRevision = created, PreviousKeyValues = true })
                .SelectMany(response => response.Events).Take(2)
                .Select(change => $"{Show(change.Previous)} to {Show(change.KeyValue)}").ToListAsync();
        });
        yield return new("watch/live-delete", async () =>
        {
            await using var watch = Db.WatchAsync(new(Bytes("m")) { WithoutPuts = true })
                .Where(response => !response.IsProgress).GetAsyncEnumerator();
            bool isCreated = await watch.MoveNextAsync() && watch.Current.IsCreated;
            await PutAsync("m=1");
            await Db.DeleteRangeAsync(new(Bytes("m")));
            await watch.MoveNextAsync();
            return (isCreated, watch.Current.Events.Select(change => $"{change.Type} {Show(change.KeyValue)}"));
        });
    }

    private Task<KeyValue?> GetAsync(string key) => Db.GetAsync(Bytes(key));

    private async Task PutAsync(params string[] pairs)
    {
        foreach (string[] pair in pairs.Select(pair => pair.Split('=')))
        {
            await Db.PutAsync(Bytes(pair[0]), Bytes(pair[1]));
        }
    }

    private async Task LeaseAsync(long id, string key)
    {
        await Db.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromHours(2)) { Id = id });
        await Db.PutAsync(new PutRequest(Bytes(key), Bytes("held")) { Lease = id });
    }
}
