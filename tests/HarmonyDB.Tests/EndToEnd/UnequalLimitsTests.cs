using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Members that do not allow requests of the same size, as while the limit is changed on one after the other.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class UnequalLimitsTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 90_000;
    private const int ValueBytes = 400_000;

    private readonly EmbeddedCluster _cluster = new("harmony.limits.max-request-bytes = 64KiB");

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Put_ManyThatFitTogetherIntoNoEntryOfTheLeader_AreAllApplied()
    {
        await _cluster.StopAsync("n1");
        EmbeddedNode generous = await _cluster.StartAsync("n1", settings: "harmony.limits.max-request-bytes = 512KiB");
        await _cluster.MoveLeaderAsync((await _cluster["n2"].Database.StatusAsync()).Header.MemberId);
        await Task.WhenAll(Enumerable.Range(0, 200)
            .Select(i => generous.Database.PutAsync(new PutRequest(EmbeddedNode.Bytes($"many{i}"), new byte[2048]))));
        Assert.Equal(200, (await generous.PrefixAsync("many")).Count);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Put_LargerThanFollowersAllow_IsAppliedByAll()
    {
        await _cluster.StopAsync("n1");
        EmbeddedNode generous = await _cluster.StartAsync("n1", settings: "harmony.limits.max-request-bytes = 512KiB");
        await _cluster.LeaderAsync();
        ulong member = (await generous.Database.StatusAsync()).Header.MemberId;
        await Poll.UntilAsync("the member that allows it leads and takes it", async () =>
        {
            await _cluster.MoveLeaderAsync(member);
            try
            {
                await generous.Database.PutAsync(new PutRequest(EmbeddedNode.Bytes("large"), new byte[ValueBytes]));
                return true;
            }
            catch (HarmonyException e) when (e is InvalidRequestException or OutcomeUnknownException)
            {
                // On a busy machine another leads again.
                return false;
            }
        });
        await _cluster.EqualContentAsync();

        // The log that holds it is opened under the smaller limit, too.
        await _cluster.StopAsync("n2");
        await _cluster.StartAsync("n2");
        await _cluster.EqualContentAsync();
        Assert.Equal(1, (await _cluster["n2"].PrefixAsync("large", serializable: true)).Count);
    }
}
