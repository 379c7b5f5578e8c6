using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Configuration;
using HarmonyDB.Server;

namespace HarmonyDB.Hosting;

/// <summary>Serves an embedded database to etcd's clients.</summary>
public static class EtcdApiHostingExtensions
{
    private static readonly ConditionalWeakTable<OpenDatabase, IReadOnlyList<string>> Urls = [];

    /// <summary>
    /// Serves a database of <c>WithHarmonyDb</c> to <c>etcdctl</c>, <c>harmony</c> and all other etcd v3 clients, on a
    /// node with or without data. Its settings under <c>server</c> apply: callers beyond loopback need TLS, and a
    /// login or a client certificate. If the port is taken, the host's start fails with a
    /// <see cref="ListenException"/>.
    /// </summary>
    /// <remarks>A database with a connection string fails the start: its servers have this API.</remarks>
    /// <param name="builder">The ActorSystem's builder.</param>
    /// <param name="clientUrl">
    /// <c>server.client-urls</c>: where the server listens, and what it advertises to clients. Null, the default,
    /// leaves that to the settings; if they name no address, it listens at 127.0.0.1:2379.
    /// </param>
    /// <param name="database">The database's name; null for the unnamed one.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithEtcdApi(
        this AkkaConfigurationBuilder builder, string? clientUrl = null, string? database = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        HostedDatabases.Of(builder).Checks.Require(database, nameof(WithEtcdApi));
        HostedDatabases.Of(builder).Checks.RefuseConnected(
            database,
            $"WithEtcdApi cannot serve {HostedDatabases.Describe(database)}, which has a connection string. Remove the "
            + "call, and point the clients at the servers.");
        if (clientUrl is not null && DatabaseSetup.ProblemOfName(database) is null)
        {
            string path = $"{HarmonyDbOptions.SectionOf(database)}.server.client-urls";
            builder.AddHocon(
                HarmonyConfig.Parse($"{path} = [{HarmonyDbOptions.Quote(clientUrl)}]"), HoconAddMode.Prepend);
        }

        return builder.AddStartup((system, _) => ServeAsync(system, database));
    }

    private static Server.Etcd.NodeDatabase Describe(ActorSystem system, string? name, string? served)
    {
        OpenDatabase open = DatabaseRegistry.Open(system, name, null);
        return new()
        {
            Name = name ?? "",
            Urls = { Urls.TryGetValue(open, out IReadOnlyList<string>? urls) ? urls : [] },
            IsCurrent = name == served,
            HoldsData = open.Database is HarmonyDb,
        };
    }

    private static async Task ServeAsync(ActorSystem system, string? database)
    {
        OpenDatabase open = DatabaseRegistry.Open(system, database, null);
        var options = HarmonyServerOptions.From(open.Settings, open.Loggers) with
        {
            Databases = () => HostedDatabases.Of(system)!.Names.Select(name => Describe(system, name, database)),
        };
        HarmonyServer server = await HarmonyServer.StartAsync(open.Database, options).ConfigureAwait(false);
        Urls.AddOrUpdate(open, open.Settings.Self.ClientUrls is [_, ..] advertised && options.Port != 0
            ? advertised
            : [.. server.Urls.Select(url => url.GetLeftPart(UriPartial.Authority))]);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseServiceUnbind, "harmony-etcd-api", async () =>
        {
            await server.DisposeAsync().ConfigureAwait(false);
            return Done.Instance;
        });
    }
}
