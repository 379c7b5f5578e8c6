using System.Net;
using System.Net.Sockets;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Http;
using HarmonyDB.Server.Rpc;
using HarmonyDB.Server.Services;
using HarmonyDB.Server.WebConsole;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace HarmonyDB.Server;

/// <summary>
/// Serves a database to etcd v3 clients: gRPC over HTTP/2, its JSON form, <c>/health</c> and <c>/version</c> over
/// HTTP/1.1 or HTTP/2, on one port, in clear text or with TLS.
/// </summary>
/// <remarks>
/// It owns its port and nothing else: the database is the caller's, and outlives it. It reads no environment variable
/// and handles no signal, so it can be hosted inside any process. Thread-safe.
/// </remarks>
public sealed partial class HarmonyServer : IAsyncDisposable
{
    private readonly ServiceProvider _services;
    private readonly IServer _kestrel;
    private readonly RequestPacer _pacer;
    private readonly ServerCertificates? _certificates;
    private readonly CancellationTokenSource _stopping;
    private readonly TimeSpan _stopTimeout;

    private HarmonyServer(
        ServiceProvider services,
        IServer kestrel,
        RequestPacer pacer,
        ServerCertificates? certificates,
        CancellationTokenSource stopping,
        Listener[] bound,
        TimeSpan stopTimeout)
    {
        _services = services;
        _kestrel = kestrel;
        _pacer = pacer;
        _certificates = certificates;
        _stopping = stopping;
        _stopTimeout = stopTimeout;
        Endpoint = bound[0].Endpoint;
        Urls = [.. bound.Where(listener => !listener.IsForMetrics).Select(listener => listener.Url)];
        MetricsUrls = [.. bound.Where(listener => listener.IsForMetrics).Select(listener => listener.Url)];
    }

    /// <summary>Where it listens; the port is the real one when port 0 was asked for.</summary>
    public IPEndPoint Endpoint { get; }

    /// <summary><see cref="Endpoint"/> as a client URL.</summary>
    public Uri Url => Urls[0];

    /// <summary>All URLs at which clients are served, with their real ports. The first is <see cref="Url"/>.</summary>
    public IReadOnlyList<Uri> Urls { get; }

    /// <summary>The URLs that serve only metrics and health checks, with their real ports.</summary>
    public IReadOnlyList<Uri> MetricsUrls { get; }


    /// <summary>Starts listening.</summary>
    /// <param name="database">
    /// What it serves. The session of a <see cref="HarmonyDb"/> is for locks and elections only.
    /// </param>
    /// <param name="options">Where and how.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>Once connections are accepted.</returns>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    /// <exception cref="ConfigurationProblemException">
    /// A file of <see cref="HarmonyServerOptions.Tls"/> cannot be used.
    /// </exception>
    /// <exception cref="ListenException">
    /// The address is taken, not of this machine, not allowed, or clear text beyond loopback without
    /// <see cref="HarmonyServerOptions.InsecureTransport"/> or <see cref="HarmonyServerOptions.Insecure"/>.
    /// </exception>
    public static Task<HarmonyServer> StartAsync(
        IHarmonyDb database, HarmonyServerOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(options);
        var methods = EtcdApi.CreateMethods(
            database, new AnswerBudget(options.MaxAnswerBytes) { CountedIn = Budgets.Buffers.Part() },
            options.SendTimeout, options.MaxWatches, options.Auth,
            options.Tls, options.Databases);
        return StartAsync(database, methods, options, cancellationToken);
    }

    /// <summary>Starts listening with methods other than those of the etcd API's services.</summary>
    internal static async Task<HarmonyServer> StartAsync(
        IHarmonyDb database, RpcMethodTable methods, HarmonyServerOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.ThrowIfOutOfRange();
        var listeners = await ResolveListenersAsync(options, cancellationToken).ConfigureAwait(false);
        if (Array.Find(listeners, listener => IsOpenClearText(listener, options)) is { Endpoint: var endpoint })
        {
            // S19: nothing insecure starts silently.
            throw new ListenException(
                $"{endpoint} can be reached from other machines, and has no TLS. Listen on 127.0.0.1, or set "
                + $"harmony.server.tls.cert-file and key-file. {ServerSettings.ClearTextRemedy}");
        }

        var loggers = new QuietLoggerFactory(options.LoggerFactory ?? NullLoggerFactory.Instance);
        var certificates = options.Tls is { } tls
            ? new ServerCertificates(tls, options.Time, loggers.CreateLogger<HarmonyServer>())
            : null;
        options = WithinOpenFileLimit(options, listeners, loggers.CreateLogger<HarmonyServer>());
        var pacer = new RequestPacer(
            options.MaxUnpacedCalls, TimeProvider.System, () => ThreadPool.PendingWorkItemCount);
        var services = new KestrelSetup(listeners, options, pacer, certificates, loggers).CreateServices();
        var kestrel = services.GetRequiredService<IServer>();
        var stopping = new CancellationTokenSource();
        try
        {
            await kestrel.StartAsync(
                CreateApplication(database, methods, options, pacer, loggers, stopping.Token), cancellationToken)
                .ConfigureAwait(false);
            Listener[] bound = [.. listeners.Zip(BoundEndpoints(kestrel), (l, real) => l with { Endpoint = real })];
            return new HarmonyServer(services, kestrel, pacer, certificates, stopping, bound, options.StopTimeout);
        }
        catch (Exception exception)
        {
            // Kestrel binds them in order.
            var failed = listeners[Math.Min(BoundEndpoints(kestrel).Count(), listeners.Length - 1)];
            await stopping.CancelAsync().ConfigureAwait(false);
            await services.DisposeAsync().ConfigureAwait(false);
            stopping.Dispose();
            pacer.Dispose();
            certificates?.Dispose();
            if (ToListenException(failed.Endpoint, exception) is { } refused)
            {
                throw refused;
            }

            throw;
        }
    }

    /// <summary>
    /// Stops gracefully. New connections and requests are rejected, and streams end with UNAVAILABLE so that clients
    /// fail over. Running requests are cancelled after <see cref="HarmonyServerOptions.StopTimeout"/>.
    /// </summary>
    /// <param name="cancellationToken">Aborts running requests at once.</param>
    /// <returns>Once the port is free. May be called again; the later calls find nothing to do.</returns>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(_stopTimeout);
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _kestrel.StopAsync(deadline.Token).ConfigureAwait(false);
    }

    /// <summary>Stops as <see cref="StopAsync"/> does, and releases everything.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopAsync().ConfigureAwait(false);
        await _services.DisposeAsync().ConfigureAwait(false);
        _pacer.Dispose();
        _certificates?.Dispose();
    }

    /// <summary>The listeners for the address that <see cref="HarmonyServerOptions.Host"/> names.</summary>
    internal static IEnumerable<Listener> ListenersAt(IPAddress address, HarmonyServerOptions options)
    {
        bool coversLoopback =
            IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any);
        IPAddress[] all = options.ListensOnLoopback && !coversLoopback ? [address, IPAddress.Loopback] : [address];
        return all.Select(at => new Listener(new(at, options.Port), options.Tls is not null, IsForMetrics: false));
    }

    private static async Task<Listener[]> ResolveListenersAsync(
        HarmonyServerOptions options, CancellationToken cancellationToken)
    {
        var listeners = new List<Listener>();
        if (options.ListenUrls.Count == 0)
        {
            var address = await ResolveAsync(options.Host, cancellationToken).ConfigureAwait(false);
            listeners.AddRange(ListenersAt(address, options));
        }

        foreach (var (index, url) in options.ListenUrls.Concat(options.MetricsUrls).Index())
        {
            var endpoint = new IPEndPoint(
                await ResolveAsync(url.DnsSafeHost, cancellationToken).ConfigureAwait(false), url.Port);
            var listener = new Listener(endpoint, url.Scheme == Uri.UriSchemeHttps, index >= options.ListenUrls.Count);

            // Deployments name localhost beside 127.0.0.1.
            if (url.Port == 0 || !listeners.Contains(listener))
            {
                listeners.Add(listener);
            }
        }

        return [.. listeners];
    }

    private static HarmonyServerOptions WithinOpenFileLimit(
        HarmonyServerOptions options, Listener[] listeners, ILogger logger)
    {
        if (OpenFileLimit.Read() is not { } limit)
        {
            return options;
        }

        // Clear-text connections are counted apart from those with TLS, which are counted twice.
        bool[] kinds = [.. listeners.Where(l => !l.IsForMetrics).Select(l => l.UsesTls).Distinct()];
        var room = OpenFileLimit.ConnectionsWithin(limit, kinds.Contains(true));
        room = kinds.Length > 1 ? room * 2 / 3 : room;
        if (room >= options.MaxConnections)
        {
            return options;
        }

        LogFewFiles(logger, limit, room, options.MaxConnections);
        return options with { MaxConnections = (int)room };
    }

    private static async Task<IPAddress> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var address))
        {
            return address;
        }

        if (string.Equals(host, "localhost", StringComparison.OrdinalIgnoreCase))
        {
            return IPAddress.Loopback;
        }

        if (host == "*")
        {
            // One socket for both where the OS has IPv6.
            return Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
        }

        try
        {
            return (await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false))[0];
        }
        catch (SocketException exception)
        {
            throw new ListenException(
                $"The name {host} has no address ({exception.SocketErrorCode}). Give an IP address of this machine.",
                exception);
        }
    }

    private static RequestApplication CreateApplication(
        IHarmonyDb database,
        RpcMethodTable methods,
        HarmonyServerOptions options,
        RequestPacer pacer,
        ILoggerFactory loggers,
        CancellationToken stopping)
    {
        StartupGate? startup = null;
        if (database is HarmonyDb node)
        {
            startup = new StartupGate(node.Settings.All.Limits.RequestTimeout, options.MaxPendingRequests)
            {
                IsStalled = () => node.Serving.IsStalled,
            };
            _ = startup.OpenWhenStartedAsync(node.WithoutSession, stopping);
        }

        var invoker = new RpcInvoker(
            methods,
            EtcdErrors.ToStatus,
            new RpcLimits(
                options.MaxMessageBytes, options.MaxPendingRequests, options.MaxStreams, options.SendTimeout,
                options.MaxPendingBytes),
            pacer,
            new LeaderRequirement(database, options.NoLeaderTimeout, TimeProvider.System),
            stopping,
            loggers.CreateLogger<HarmonyServer>())
        {
            Startup = startup,
            Gate = CreateGate(database, methods.Gate, options, loggers.CreateLogger<HarmonyServer>(), stopping),
        };
        var browsers = new BrowserPolicy(options.ServesConsole, [options.Host, .. options.ConsoleHosts]);
        var endpoints = new HttpEndpoints(database, options.HealthTimeout, invoker.Metrics, invoker.Gate);
        return new RequestApplication(invoker, endpoints, browsers);
    }

    private static CallGate? CreateGate(
        IHarmonyDb database, CallGate? gate, HarmonyServerOptions options, ILogger logger, CancellationToken stopping)
    {
        var node = database as HarmonyDb;
        gate = options.Insecure ? gate : new LoopbackGate(gate, node?.Auth, options.IsLocal, logger);
        if (node is null || gate is null || options.Auth.RootPassword is not { } password)
        {
            return gate;
        }

        var first = new RootLoginGate(
            gate, node.Auth, node.Settings.All.Limits.RequestTimeout, options.MaxPendingRequests);
        _ = first.EnableAsync(password, options.Auth.BcryptCost, stopping);
        return first;
    }

    private static bool IsOpenClearText(Listener listener, HarmonyServerOptions options) =>
        !listener.UsesTls && !IPAddress.IsLoopback(listener.Endpoint.Address)
        && !options.Insecure && !options.InsecureTransport && !(listener.IsForMetrics && options.InsecureMetrics);

    // The authority would lack a port that is the scheme's own.
    private static IEnumerable<IPEndPoint> BoundEndpoints(IServer kestrel) =>
        from text in kestrel.Features.Get<IServerAddressesFeature>()!.Addresses
        let address = new Uri(text)
        select IPEndPoint.Parse($"{address.Host}:{address.Port}");

    private static ListenException? ToListenException(IPEndPoint endpoint, Exception exception)
    {
        // Kestrel wraps only "in use"; other errors are the socket's own.
        var error = (exception as SocketException ?? exception.InnerException as SocketException
            ?? exception.InnerException?.InnerException as SocketException)
            ?.SocketErrorCode;
        if (error is null && exception.InnerException is AddressInUseException)
        {
            error = SocketError.AddressAlreadyInUse;
        }

        var reason = error switch
        {
            SocketError.AddressAlreadyInUse =>
                "another program has the port. Stop it (an etcd or another node, perhaps), "
                + "or choose another port in harmony.server.listen.",
            SocketError.AccessDenied => "this user may not bind that port. Choose one from 1024 up in "
                + "harmony.server.listen.",
            SocketError.AddressNotAvailable =>
                "this machine has no such address. Set harmony.server.listen to one that it has.",
            null => null,
            _ => $"the OS returned {error}. Check harmony.server.listen.",
        };
        return reason is null ? null : new ListenException($"Cannot listen at {endpoint}: {reason}", exception);
    }

    [LoggerMessage(
        EventId = 7, Level = LogLevel.Warning,
        Message = "The open file limit is {Limit}, so the node accepts {Connections} connections instead of {Wanted}. "
            + "Raise the limit (ulimit -n, LimitNOFILE), or lower harmony.server.max-connections")]
    private static partial void LogFewFiles(ILogger logger, long limit, long connections, int wanted);
}
