using System.Security.Cryptography;
using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.AspNetCore.Tests;

public class DataProtectionTests(SharedCluster cluster) : IClassFixture<SharedCluster>
{
    private readonly string _name = $"{Guid.NewGuid()}";

    [Fact]
    public async Task Revocation_OnOneNode_ReachesTheOther()
    {
        using IHost first = await StartAsync(() => cluster.Database);
        using IHost second = await StartAsync(() => cluster.WithoutData);
        var keys = (IDeletableKeyManager)first.Services.GetRequiredService<IKeyManager>();
        string cookie = Protector(first).Protect("ada");
        Assert.Equal("ada", Protector(second).Unprotect(cookie));

        keys.RevokeAllKeys(DateTimeOffset.UtcNow);

        await Poll.UntilAsync(
            "the cookie is rejected",
            () => Record.Exception(() => Protector(second).Unprotect(cookie)) is CryptographicException);
        Assert.True(keys.DeleteKeys(key => key.IsRevoked));
        Assert.DoesNotContain(keys.GetAllKeys(), key => key.IsRevoked);
    }

    [Fact]
    public async Task Host_ThatStartsBeforeItsDatabase_CreatesNoKeyOfItsOwn()
    {
        using IHost first = await StartAsync(() => cluster.Database);
        IHarmonyDb? database = null;
        using IHost early = await StartAsync(() => database ?? throw new InvalidOperationException("Not started."));
        Assert.Throws<CryptographicException>(() => Protector(early).Protect("ada"));

        database = cluster.WithoutData;

        Assert.Equal("ada", Protector(early).Unprotect(Protector(first).Protect("ada")));
        Assert.Single(early.Services.GetRequiredService<IKeyManager>().GetAllKeys());
    }

    [Fact]
    public async Task EarlierApplicationName_StaysReadable_AndNewTokensKeepTheGivenOne()
    {
        using IHost site = await StartAsync(() => cluster.Database, after: "old");
        using IHost plain = await StartAsync(() => cluster.Database);
        using IHost migrated = await StartAsync(() => cluster.Database, before: "old");
        byte[] token = Protector(site).Protect([7]);

        Assert.Equal([7], Protector(migrated).Unprotect(token));
        Assert.Equal("ada", Protector(migrated).Unprotect(Protector(plain).Protect("ada")));
        Assert.Equal("bob", Protector(plain).Unprotect(Protector(migrated).Protect("bob")));
        ((IPersistedDataProtector)Protector(migrated)).DangerousUnprotect(token, false, out bool isOutdated, out _);
        Assert.True(isOutdated);
        Assert.Throws<CryptographicException>(() => Protector(plain).Unprotect(token));
        Assert.Throws<CryptographicException>(() => migrated.Services.GetDataProtector("other").Unprotect(token));
    }

    [Fact]
    public async Task KeyFile_ThatIsCopiedAsItIs_ReadsItsTokens()
    {
        using var folder = new TemporaryFolder();
        string token = DataProtectionProvider.Create(new DirectoryInfo(folder.FullPath), b => b.SetApplicationName("a"))
            .CreateProtector("test").Protect("ada");
        byte[] file = await File.ReadAllBytesAsync(Directory.GetFiles(folder.FullPath).Single());
        await cluster.Database.PutAsync(Encoding.UTF8.GetBytes($"/harmony/data-protection/{_name}/key.xml"), file);

        using IHost migrated = await StartAsync(() => cluster.Database, before: "a");

        Assert.Equal("ada", Protector(migrated).Unprotect(token));
    }

    private static IDataProtector Protector(IHost host) => host.Services.GetDataProtector("test");

    private async Task<IHost> StartAsync(Func<IHarmonyDb> database, string? before = null, string? after = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        IDataProtectionBuilder protection = builder.Services.AddDataProtection();
        protection = (before is null ? protection : protection.SetApplicationName(before))
            .PersistKeysToHarmonyDb(_name, "web");
        _ = after is null ? protection : protection.SetApplicationName(after);
        builder.Services.AddKeyedSingleton("web", (_, _) => database().WithTimeout(TimeSpan.FromMinutes(1)));
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    [Trait("Speed", "Slow")]
    public sealed class Connected(ConnectedCluster nodes) : DataProtectionTests(nodes), IClassFixture<ConnectedCluster>;
}
