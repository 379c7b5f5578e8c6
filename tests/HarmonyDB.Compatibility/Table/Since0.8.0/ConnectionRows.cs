using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Compatibility;

/// <summary>Connection strings, and applications and clients that use a server of the test kit.</summary>
internal sealed class ConnectionRows() : RowSet("0.8.0")
{
    private const string Settings = "limits.request-timeout = 30s";

    // Only for starts that fail, or that do not use the string.
    private const string Unused = "http://127.0.0.1:1";

    public override IEnumerable<Row> Rows() => [.. Strings(), .. Starts(), .. Servers()];

    private static IEnumerable<Row> Strings()
    {
        yield return Parses("url", "http://a:2379");
        yield return Parses("login", "Endpoints=https://a:2379,https://b:2379;Username=shop;Password=\"a;b\"");
        yield return Parses("tls", "endpoints=https://a:2379; CaFile=ca.pem; CertificateFile=c.pem; KeyFile=c.key");
        yield return new("connection-string/invalid", async () => await Task.WhenAll(
            from text in (string[])["", "Endpoints=http://a:2379;Color=red", "Username=shop;Password=secret"]
            select Row.FailureOfAsync(() => Task.FromResult(EtcdClientOptions.Parse(text)))));

        static Row Parses(string name, string text) => new($"connection-string/{name}", () =>
        {
            EtcdClientOptions options = EtcdClientOptions.Parse(text);
            return Task.FromResult<object?>((options.Endpoints, options.Credentials?.Name, options.UseSession,
                options.Tls?.TrustedCaFile, options.Tls?.CertificateFile, options.Tls?.KeyFile));
        });
    }

    private static IEnumerable<Row> Starts()
    {
        yield return Start("required-but-missing", db => db.RequireConnectionString(null));
        yield return Start("beside-a-directory", db => (db.ConnectionString, db.DataDirectory) = (Unused, "unused"));
        yield return Start("temporary-overrides", db => (db.ConnectionString, db.Temporary) = (Unused, true));

        static Row Start(string name, Action<HarmonyDbOptions> configure) => new($"connected/{name}", async () =>
            await Row.FailureOfAsync(() => InHostAsync(configure, null, async services =>
                await services.GetRequiredService<IHarmonyDb>().PutAsync(Bytes("key"), Bytes("value")))));
    }

    private static IEnumerable<Row> Servers()
    {
        // The first host has the string in its options, and the second one in its configuration.
        yield return OnServer("connected/application", async (_, servers) => (
            await InHostAsync(db => db.RequireConnectionString(servers), null, VisitAsync),
            await InHostAsync(_ => { }, servers, VisitAsync)));

        yield return OnServer("connected/session-and-test-node", async (cluster, servers) =>
        {
            using var client = new HarmonyDbClient(
                EtcdClientOptions.Parse(servers) with { UseSession = true, RequestTimeout = TimeSpan.FromSeconds(30) });
            await client.PutAsync(Bytes("key"), Bytes("first"));

            // The client repeats the write until the server is back.
            string server = cluster.Members[0].Name;
            await cluster.StopAsync(server);
            Task put = client.PutAsync(Bytes("key"), Bytes("second"));
            await cluster.StartNodeAsync(server);
            await put;
            KeyValue stored = (await cluster["a1"].Database.GetAsync(Bytes("key")))!;
            return (Text(stored.Value), stored.Version, (await cluster.Members[0].Database.StatusAsync()).Damage);
        });

        static Row OnServer(string name, Func<TestCluster, string, Task<object?>> observe) => new(name, async () =>
        {
            await using TestCluster cluster = await TestCluster.StartAsync(
                new() { Members = 1, ConnectedNodes = 1, Hocon = $"harmony.{Settings}" });
            return await observe(cluster, cluster.ConnectionStringOf("a1"));
        });
    }

    private static async Task<object?> VisitAsync(IServiceProvider services)
    {
        var visits = services.GetRequiredService<HarmonyCollections>().Open(new DictionaryDefinition<int, int>("v"));
        IActorRef diary = services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Diary("guest")));
        return (await diary.Ask(DiaryCommand.Read), await diary.Ask("visited"),
            await visits.AddOrUpdateAsync(1, 1, (_, count) => count + 1));
    }

    private static async Task<object?> InHostAsync(
        Action<HarmonyDbOptions> configure, string? configured, Func<IServiceProvider, Task<object?>> use)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        if (configured is not null)
        {
            builder.Configuration["Harmony:ConnectionString"] = configured;
        }

        builder.Services.AddAkka("connected", akka => akka
            .WithHarmonyDb(configure + (db => db.Hocon = Settings))
            .WithHarmonyPersistence()
            .WithHarmonyCollections());
        using IHost host = builder.Build();
        await host.StartAsync();
        object? observed = await use(host.Services);
        await host.StopAsync();
        return observed;
    }
}
