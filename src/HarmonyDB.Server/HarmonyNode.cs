using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Remoting;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Metrics;
using HarmonyDB.Server.Services;
using HarmonyDB.Tls;

namespace HarmonyDB.Server;

/// <summary>
/// A whole node in this process: an ActorSystem of its own, the database in it, and the etcd API in front.
/// </summary>
/// <remarks>An application that already runs an ActorSystem uses <see cref="HarmonyDb.Get"/> instead.</remarks>
public sealed class HarmonyNode : IAsyncDisposable
{
    private static readonly TimeSpan TerminateTimeout = TimeSpan.FromSeconds(10);

    private readonly ActorSystem _system;
    private readonly HarmonyDb _database;
    private readonly HarmonyServer _server;

    internal HarmonyNode(ActorSystem system, HarmonyDb database, HarmonyServer server)
    {
        _system = system;
        _database = database;
        _server = server;
    }

    /// <summary>Where clients are served.</summary>
    public Uri ClientEndpoint => _server.Url;

    /// <summary>All URLs at which clients are served. The first is <see cref="ClientEndpoint"/>.</summary>
    public IReadOnlyList<Uri> ClientUrls => _server.Urls;

    /// <summary>The URLs that serve only metrics and health checks.</summary>
    public IReadOnlyList<Uri> MetricsUrls => _server.MetricsUrls;

    /// <summary>The database.</summary>
    public IHarmonyDb Database => _database;

    /// <summary>The settings it runs with.</summary>
    internal NodeSettings Settings => _database.Settings.All;

    /// <summary>Completes when the database has stopped, on request or after a failure.</summary>
    public Task<NodeStopReason> Completion => _database.Completion;

    /// <summary>
    /// Starts a node. It first waits for its own host names to resolve, for up to <c>harmony.resolve-timeout</c>.
    /// </summary>
    /// <param name="config">
    /// A <c>harmony</c> section, and an <c>akka</c> section if its defaults do not suffice; where remoting listens
    /// follows from the member's <c>raft-address</c>.
    /// </param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>Once clients are served. It may have no leader yet.</returns>
    /// <exception cref="ConfigurationProblemException">
    /// Settings are missing or wrong, or the raft address is not one of this machine.
    /// </exception>
    /// <exception cref="DataFolder.DataFolderException">The data directory is another node's, or corrupt.</exception>
    /// <exception cref="Storage.Files.FileLockedException">Another process has the data directory.</exception>
    /// <exception cref="ListenException">
    /// Another program has the port of the raft address, or the client address cannot be listened at.
    /// </exception>
    public static async Task<HarmonyNode> StartAsync(Config config, CancellationToken cancellationToken = default)
    {
        NodeSettings settings = Check(config);
        IEnumerable<Uri> urls = settings.Server.ListenUrls.Concat(settings.Server.MetricsUrls);
        foreach (string host in urls.Select(url => url.DnsSafeHost).Union([settings.Server.Listen!.Host]))
        {
            await LocalHostName.ResolveAsync(host, settings.ResolveTimeout, Warn, cancellationToken)
                .ConfigureAwait(false);
        }

        // Before the database starts, so that its first flushes and its first election are counted.
        MeterCollector.Start();
        ActorSystem system = await CreateSystemAsync(config, settings, cancellationToken).ConfigureAwait(false);
        try
        {
            HarmonyDb database = HarmonyDb.Get(system);
            HarmonyServer server = await HarmonyServer.StartAsync(
                database, HarmonyServerOptions.From(database), cancellationToken).ConfigureAwait(false);
            return new HarmonyNode(system, database, server);
        }
        catch
        {
            // The original failure matters more than an ActorSystem that does not terminate in time.
            await TerminateAsync(system).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>
    /// Checks a node's settings and reads its TLS and JWT key files. It resolves no name, and touches neither the
    /// network nor the data directory.
    /// </summary>
    /// <param name="config">As for <see cref="StartAsync"/>.</param>
    /// <returns>The settings that the node would run with.</returns>
    /// <exception cref="ConfigurationProblemException">Settings are wrong, or a TLS file cannot be used.</exception>
    internal static NodeSettings Check(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        NodeSettings settings = NodeSettings.From(config);
        _ = HarmonyServerOptions.ListenOf(settings);
        if (settings.Server.Tls is { } tls)
        {
            ServerCertificates.Check(tls);
        }

        if (settings.Server.Auth.Jwt is { } jwt)
        {
            _ = JwtKeys.Load(jwt);
        }

        try
        {
            if (settings.Peer.Tls is { } peer)
            {
                _ = new CertificateFiles("harmony.peer.tls", peer.CertificateFile, peer.KeyFile, peer.TrustedCaFile);
            }
        }
        catch (PemFileException exception)
        {
            throw new ConfigurationProblemException(exception.Message);
        }

        return settings;
    }

    /// <summary>Stops serving, lets running requests finish, stops the database and the ActorSystem.</summary>
    /// <exception cref="TimeoutException">
    /// The database, or then the ActorSystem, has not stopped in time. Both do once they can.
    /// </exception>
    public async Task StopAsync()
    {
        await _server.DisposeAsync().ConfigureAwait(false);
        try
        {
            await _database.StopAsync().ConfigureAwait(false);
        }
        catch
        {
            // It terminates, and releases its port, once the node can stop.
            _ = _system.Terminate();
            throw;
        }

        await TerminateAsync(_system).ConfigureAwait(false);
    }

    /// <summary>Stops as <see cref="StopAsync"/> does.</summary>
    /// <inheritdoc cref="StopAsync" path="/exception"/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    private static Task TerminateAsync(ActorSystem system) => system.Terminate().WaitAsync(TerminateTimeout);

    // There is no ActorSystem yet; its log would go to the standard output too.
    private static void Warn(string text) => Console.WriteLine($"[WARNING] {text}");

    private static async Task<ActorSystem> CreateSystemAsync(
        Config config, NodeSettings settings, CancellationToken cancellationToken)
    {
        try
        {
            return await NodeActorSystem.CreateAsync(config, Warn, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
            when (e is not (OutOfMemoryException or ConfigurationProblemException or OperationCanceledException))
        {
            // The innermost exception has the cause. An AggregateException returns its first non-aggregate one, and
            // remoting wraps the socket's exception inside that.
            Exception cause = e.GetBaseException().GetBaseException();
            string reason = cause.Message.TrimEnd('.');
            string address = settings.Peer.Listen is { } listen
                ? $"harmony.peer.listen {listen.Host}:{listen.Port}"
                : $"the raft-address {settings.Self.RaftAddress}";
            throw cause switch
            {
                SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse } => new ListenException(
                    $"Cannot listen at {address}: another program has the port. "
                    + "Stop it (another node, perhaps), or choose another port.",
                    e),
                SocketException => new ConfigurationProblemException(
                    $"Cannot listen at {address}: {reason}. The member named harmony.name must have an address of "
                    + "this machine, or harmony.peer.listen must name one."),
                _ =>
                    new ConfigurationProblemException(
                        $"The ActorSystem cannot start: {reason}. Check the akka section."),
            };
        }
    }
}
