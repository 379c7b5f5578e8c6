using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Server.Tests;

public abstract partial class ClientContractTests
{
    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Defragment_AfterCompactingAtADelete_SaysWhyTheFileStaysLarge()
    {
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => Database.PutAsync(Bytes($"k{i}"), new byte[100_000])));
        DeleteRangeResult deleted = await Database.DeleteRangeAsync(new(Bytes("k1"), Bytes("l")));
        await Database.CompactAsync(new(deleted.Header.Revision) { Physical = true });

        DefragmentResult first = await Database.DefragmentAsync();
        Assert.InRange(first.StoreBytes, 10_000_000, long.MaxValue);
        Assert.Contains("Write any key", first.Warning, StringComparison.Ordinal);

        PutResult later = await Database.PutAsync(Bytes("any"), Bytes("key"));
        await Database.CompactAsync(new(later.Header.Revision) { Physical = true });

        DefragmentResult second = await Database.DefragmentAsync();
        Assert.InRange(second.StoreBytes, 1, first.StoreBytes / 2);
        Assert.Null(second.Warning);
    }
}
