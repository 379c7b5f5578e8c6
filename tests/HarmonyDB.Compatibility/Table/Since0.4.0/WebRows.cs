using HarmonyDB.Client;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>The distributed cache, and Data Protection.</summary>
internal sealed class WebRows() : RowSet("0.4.0")
{
    // The entries must still be there in recorded data.
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(50 * 365);

    private IDistributedCache Cache => Services.GetRequiredService<IDistributedCache>();

    public override void AddServices(IServiceCollection services, NodeSettings node, RowSet[] sets) =>
        services.AddHarmonyDbCache().AddDataProtection().SetApplicationName("desk").PersistKeysToHarmonyDb("library");

    public override IEnumerable<Row> Rows()
    {
        yield return Entry("lasting", "page", new());
        yield return Entry("empty", "", new());
        yield return Entry("absolute", "page", new() { AbsoluteExpirationRelativeToNow = Lifetime });
        yield return Entry("sliding", "page", new() { SlidingExpiration = Lifetime });
        yield return new("cache/remove", async () =>
        {
            await Cache.SetStringAsync("removed", "page");
            await Cache.RemoveAsync("removed");
            return await Cache.GetStringAsync("removed");
        });

        IDataProtector login = Services.GetDataProtector("login");
        byte[] key = Bytes("token");
        yield return new("data-protection/token", () => Db.PutAsync(key, login.Protect(Bytes("Ines"))), async () =>
            Text(login.Unprotect((await Db.GetAsync(key))!.Value.ToArray())));
    }

    private Row Entry(string key, string value, DistributedCacheEntryOptions options) =>
        new($"cache/{key}", () => Cache.SetStringAsync(key, value, options), async () =>
        {
            await Cache.RefreshAsync(key);
            return await Cache.GetStringAsync(key);
        });
}
