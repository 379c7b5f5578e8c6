using System.Text;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Samples.ApiByExample;

/// <summary>
/// The examples of docs/guide/api.md, in its order. Each continues with the keys that the last one left.
/// </summary>
internal static class Examples
{
    public static async Task KeysAsync(IHarmonyDb db)
    {
        PutResult first = await db.PutAsync(Bytes("greeting"), Bytes("hello"));
        await db.PutAsync(Bytes("greeting"), Bytes("good morning"));

        KeyValue? now = await db.GetAsync(Bytes("greeting"));
        Console.WriteLine($"{Text(now!.Value)}: version {now.Version}, revision {now.ModRevision}");

        RangeResult then = await db.RangeAsync(
            new RangeRequest(Bytes("greeting")) { Revision = first.Header.Revision });
        Console.WriteLine($"at revision {first.Header.Revision}: {Text(then.KeyValues[0].Value)}");

        await db.DeleteRangeAsync(new DeleteRangeRequest(Bytes("greeting")));
        Console.WriteLine($"deleted: {await db.GetAsync(Bytes("greeting")) is null}");
    }

    public static async Task RangesAsync(IHarmonyDb db)
    {
        await db.PutAsync(Bytes("stock/pear"), Bytes("5"));
        await db.PutAsync(Bytes("stock/apple"), Bytes("3"));

        byte[] prefix = Bytes("stock/");
        await foreach (KeyValue item in db.ScanAsync(new ScanRequest(prefix, RangeEnd.OfPrefix(prefix))))
        {
            Console.WriteLine($"{Text(item.Key)} = {Text(item.Value)}");
        }
    }

    public static async Task ReadsAsync(IHarmonyDb db)
    {
        bool soldOut = await db.ReadAsync(
            Bytes("stock/apple"),
            state: 0,
            static (entry, _) => !entry.Exists || entry.Value.SequenceEqual("0"u8),
            ReadConsistency.Serializable);
        Console.WriteLine($"sold out: {soldOut}");
    }

    public static async Task TransactionsAsync(IHarmonyDb db)
    {
        KeyValue stock = (await db.GetAsync(Bytes("stock/apple")))!;
        var order = new TxnRequest
        {
            Compares =
            [
                TxnCompare.ModRevision(stock.Key, TxnCompareResult.Equal, stock.ModRevision), // Unchanged since then.
                TxnCompare.Version(Bytes("orders/1"), TxnCompareResult.Equal, 0), // Does not exist.
            ],
            Success = [new PutRequest(stock.Key, Bytes("2")), new PutRequest(Bytes("orders/1"), Bytes("apple"))],
            Failure = [new RangeRequest(stock.Key)],
        };
        Console.WriteLine($"first: {(await db.TxnAsync(order)).Succeeded}");

        TxnResult again = await db.TxnAsync(order);
        var current = (RangeResult)again.Results[0];
        Console.WriteLine($"again: {again.Succeeded}, and the stock is {Text(current.KeyValues[0].Value)}");
    }

    public static async Task WatchesAsync(IHarmonyDb db)
    {
        byte[] prefix = Bytes("stock/");
        RangeResult loaded = await db.RangeAsync(new RangeRequest(prefix, RangeEnd.OfPrefix(prefix)));

        // These changes come before the watch, and it still gets them.
        await db.PutAsync(Bytes("stock/plum"), Bytes("9"));
        await db.DeleteRangeAsync(new DeleteRangeRequest(Bytes("stock/pear")));

        var watch = new WatchRequest(prefix, RangeEnd.OfPrefix(prefix)) { StartRevision = loaded.Header.Revision + 1 };
        await foreach (WatchEvent change in db.WatchAsync(watch).SelectMany(response => response.Events).Take(2))
        {
            Console.WriteLine($"revision {change.Revision}: {change.Type} {Text(change.KeyValue.Key)}");
        }
    }

    public static async Task LeasesAsync(IHarmonyDb db)
    {
        LeaseResult lease = await db.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromSeconds(30)));
        await db.PutAsync(new PutRequest(Bytes("workers/7"), Bytes("10.0.0.7")) { Lease = lease.Id });

        LeaseResult renewed = await db.KeepAliveAsync(lease.Id);
        Console.WriteLine($"renewed for {renewed.TimeToLive.TotalSeconds} s");

        RevokeLeaseResult revoked = await db.RevokeLeaseAsync(lease.Id);
        Console.WriteLine($"keys deleted with the lease: {revoked.Deleted}");
    }

    public static async Task FailuresAsync(IHarmonyDb db)
    {
        try
        {
            var put = new PutRequest(Bytes("workers/8"), Bytes("10.0.0.8")) { Lease = 42 }; // No such lease.
            await db.WithTimeout(TimeSpan.FromSeconds(30)).PutAsync(put);
        }
        catch (HarmonyException e)
        {
            Console.WriteLine($"{e.GetType().Name}: may have happened {e.MayHaveHappened}, transient {e.IsTransient}");
        }
    }

    public static async Task MessagesAsync(IHarmonyDb db, ActorSystem system)
    {
        IActorRef requests = system.ActorOf(HarmonyDbActor.Props(db), "requests");
        RangeResult plums = await requests.Ask<RangeResult>(new RangeRequest(Bytes("stock/plum")));
        Console.WriteLine($"plums: {Text(plums.KeyValues[0].Value)}");
    }

    public static async Task ClientAsync()
    {
        using var client = new HarmonyDbClient(new EtcdClientOptions { Endpoints = ["http://127.0.0.1:5300"] });
        KeyValue? order = await client.GetAsync(Bytes("orders/1"));
        Console.WriteLine($"order 1: {Text(order!.Value)}");
    }

    public static async Task StatusAsync(IHarmonyDb db)
    {
        NodeStatus status = await db.StatusAsync();
        Console.WriteLine($"{status.Role} at revision {status.Header.Revision}");
        Console.WriteLine($"members: {status.Members.Count}, down: {status.MemberProgress.Count(m => m.IsDown)}");
    }

    public static async Task BackupsAsync(IHarmonyDb db, string directory)
    {
        string path = Path.Combine(directory, "shop.snapshot");
        await using (FileStream file = File.Create(path))
        {
            await foreach (SnapshotPart part in db.SnapshotAsync())
            {
                await file.WriteAsync(part.Data);
            }
        }

        SnapshotContent content = SnapshotFile.Inspect(path, scratchDirectory: directory);
        Console.WriteLine($"saved {content.Keys} keys at revision {content.Revision}");

        RestoredMember restored = SnapshotFile.Restore(path, dataDirectory: Path.Combine(directory, "restored"));
        Console.WriteLine($"restored {restored.Content.Keys} keys");
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
