using HarmonyDB.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>An application that runs on while its server loses its volume.</summary>
[Trait("Speed", "Slow")]
public sealed class LostVolumeTests
{
    private static readonly byte[] Key = "ada"u8.ToArray();

    [Theory]
    [InlineData(Route.Connected)]
    [InlineData(Route.WithoutData)]
    public async Task EmptyDatabase_IsRefused_AndARestoredOneIsUsed(Route route)
    {
        await using ServedNode node = await ServedNode.StartAsync();
        IHarmonyDb database = node.Connect(route);
        await database.PutAsync(Key, Key);
        await node.BackUpAsync();

        await node.LoseVolumeAsync();

        IHarmonyDb impatient = database.WithTimeout(TimeSpan.FromMilliseconds(200));
        await Poll.UntilAsync("reads name the cause", () => IsRefusedAsync(impatient.GetAsync(Key)));
        await Poll.UntilAsync("writes name the cause", () => IsRefusedAsync(impatient.PutAsync(Key, Key)));
        Assert.True(await IsRefusedAsync(impatient.RangeAsync(new RangeRequest(Key) { Serializable = true })));
        Assert.Null(await node.Connect(Route.Member).GetAsync(Key));

        await node.RestoreAsync();
        Assert.NotNull(await database.GetAsync(Key));
    }

    private static async Task<bool> IsRefusedAsync(Task call) =>
        (await Assert.ThrowsAnyAsync<HarmonyException>(() => call)).Message
            .Contains("It has another database", StringComparison.Ordinal);
}
