using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

public abstract partial class ClientContractTests
{
    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Calls_PostNothingToTheCallersContext()
    {
        var context = new CountingContext();

        await context.Start(() => Database.PutAsync(Bytes("k"), Bytes("v")));
        await context.Start(() => Database.GetAsync(Bytes("k")));
        await context.Start(() => Database.StatusAsync());
        await context.Start(() => Database.GrantLeaseAsync(new(TimeSpan.FromMinutes(1)) { Id = 7 }));
        await context.Start(() => Database.KeepAliveAsync(7));
        await using IAsyncEnumerator<WatchResponse> watch = Database.WatchAsync(new(Bytes("k"))).GetAsyncEnumerator();
        await context.Start(() => watch.MoveNextAsync().AsTask());
        await context.Start(() => Database.Streams().StatisticsAsync());
        await using var events = Database.Streams().ReadAsync(new()).GetAsyncEnumerator();
        await context.Start(() => events.MoveNextAsync().AsTask());
        await using IAsyncEnumerator<StreamInfo> streams = Database.Streams().ListAsync().GetAsyncEnumerator();
        await context.Start(() => streams.MoveNextAsync().AsTask());

        Assert.Equal(0, context.Posts);
    }
}
