using System.Text;
using HarmonyDB.Client;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Reads of ranges where they lie.</summary>
public abstract partial class ClientContractTests
{
    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task ReadRange_InPlace_GivesEveryKeyInOrderUntilTheReaderHasEnough()
    {
        await Task.WhenAll(Enumerable.Range(0, 40).Select(i => Database.PutAsync(Bytes($"k{i:d2}"), Bytes($"{i}"))));
        var last = await Database.PutAsync(Bytes("l"), default);
        Assert.Equal(
            Enumerable.Range(0, 40).Select(i => $"k{i:d2}={i} 1"),
            await ReadRangeAsync("k", RangeEnd.OfPrefix(Bytes("k"))));
        Assert.Equal(
            ["k38=38 1", "k39=39 1", "l= 1"],
            await ReadRangeAsync("k38", RangeEnd.ToLastKey, consistency: ReadConsistency.Lease));
        Assert.Equal(
            ["k00=0 1", "k01=1 1"], await ReadRangeAsync("a", RangeEnd.ToLastKey, 2, ReadConsistency.Serializable));
        Assert.Equal(["k07=7 1"], await ReadRangeAsync("k07", default));
        Assert.Empty(await ReadRangeAsync("k1", Bytes("k0")));
        Assert.Equal(
            last.Header.Revision, await Database.ReadRangeAsync(Bytes("x"), Bytes("y"), 0, static (_, _) => true));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task ReadRange_ThatCannotBeOrIsBrokenOff_SaysWhy()
    {
        await Task.WhenAll(Database.PutAsync(Bytes("a"), default), Database.PutAsync(Bytes("b"), default));
        await Assert.ThrowsAsync<InvalidRequestException>(() => ReadRangeAsync("", RangeEnd.ToLastKey));
        await Assert.ThrowsAsync<InvalidTimeZoneException>(
            async () => await Database.ReadRangeAsync(Bytes("a"), RangeEnd.ToLastKey, 0, static (_, _) =>
                throw new InvalidTimeZoneException("the reader's own")));
        using var cancellation = new CancellationTokenSource();
        var seen = 0;
        KeyReader<CancellationTokenSource, bool> cancel = (_, source) =>
        {
            seen++;
            source.Cancel();
            return true;
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await Database.ReadRangeAsync(
            Bytes("a"), RangeEnd.ToLastKey, cancellation, cancel, cancellationToken: cancellation.Token));
        Assert.Equal(1, seen);
    }

    private async Task<List<string>> ReadRangeAsync(
        string key,
        ReadOnlyMemory<byte> end,
        int keysMaximum = int.MaxValue,
        ReadConsistency consistency = ReadConsistency.Linearizable)
    {
        var seen = new List<string>();
        await Database.ReadRangeAsync(Bytes(key), end, seen, (entry, seen) =>
        {
            seen.Add($"{Encoding.UTF8.GetString(entry.Key)}={Encoding.UTF8.GetString(entry.Value)} {entry.Version}");
            return seen.Count < keysMaximum;
        }, consistency);
        return seen;
    }
}
