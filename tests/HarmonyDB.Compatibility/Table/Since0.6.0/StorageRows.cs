using System.Security.Cryptography;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Values that share pages, long scans and the stored form of events.</summary>
internal sealed class StorageRows() : RowSet("0.6.0")
{
    private IEventStreams Streams => Db.Streams("packed");

    public override IEnumerable<Row> Rows()
    {
        foreach (int size in (int[])[1_000, 2_100, 4_200, 13_000])
        {
            string name = $"packed/{size}";
            yield return new(name, () => StoreAsync(name, size), async () => (
                Hash((await Db.RangeAsync(new RangeRequest(Bytes(name)))).KeyValues.Single().Value),
                Hash((await Streams.ReadAsync(new() { Stream = name }).SelectMany(page => page).SingleAsync()).Data),
                Hash((await Streams.LoadSnapshotAsync(name, new()))!.Data)));
        }

        var shelves = Services.GetRequiredService<HarmonyCollections>()
            .Open(new DictionaryDefinition<int, string>("long-scan"));
        yield return new("scan/continuing", async () => await shelves.SetAsync(1, "Emma"), async () =>
            await shelves.ScanAsync().ContinueAfterCompaction().ToListAsync());

        yield return new("payload/encoding", () =>
        {
            byte[] encoded = new StoredPayload(7, "fine", Bytes("paid"), "v2", "writer").Encode();
            var (serializer, type, bytes, manifest, writer) = StoredPayload.Decode(encoded);
            return Task.FromResult<object?>((encoded, serializer, type, Text(bytes), manifest, writer));
        });
    }

    private static byte[] Hash(ReadOnlyMemory<byte> data) => SHA256.HashData(data.Span);

    private async Task StoreAsync(string name, int size)
    {
        byte[] data = new byte[size];
        new Random(size).NextBytes(data);
        await Db.PutAsync(Bytes(name), data);
        await Streams.AppendAsync(new(name, [new(1, data)]));
        await Streams.SaveSnapshotAsync(name, new(1, 2, data));
    }
}
