using System.Collections.Concurrent;

namespace HarmonyDB.Server.Client;

/// <summary>
/// A client's connections. A host name with several addresses has a pool for each, so a call can leave a node that
/// accepts connections but does not serve, while the calls that run there continue.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class ConnectionPools : HttpMessageHandler
{
    private const int MaxEndpoints = 256;

    private readonly HostAddresses _addresses;
    private readonly HttpMessageInvoker[] _pools;

    // Only the endpoints that have left their address 0.
    private readonly ConcurrentDictionary<(string Host, int Port), int> _current = new();

    /// <exception cref="ArgumentException">The files for TLS cannot be used.</exception>
    public ConnectionPools(EtcdClientOptions options)
    {
        _addresses = options.Addresses ?? new HostAddresses();
        var connector = new TlsConnector(options.Tls ?? new TlsClientOptions());
        _pools =
        [
            .. from number in Enumerable.Range(0, HostAddresses.MaxCount)
               select new HttpMessageInvoker(CreatePool(options, connector, _addresses, number)),
        ];
    }

    /// <summary>Creates a pool whose connections try the address with this number first.</summary>
    public static SocketsHttpHandler CreatePool(
        EtcdClientOptions options, TlsConnector connector, HostAddresses addresses, int number) => new()
        {
            AllowAutoRedirect = false,
            ConnectCallback = (context, token) => connector.ConnectAsync(context, addresses, number, token),
            ConnectTimeout = options.ConnectTimeout,

            // Watches may take all the streams that a node allows a connection.
            EnableMultipleHttp2Connections = true,
            KeepAlivePingDelay = options.KeepAliveTimeout,
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
            KeepAlivePingTimeout = options.KeepAliveTimeout,
            UseCookies = false,
            UseProxy = false,
        };

    /// <inheritdoc cref="HostAddresses.CountOf"/>
    public int CountOf(Uri endpoint) => _addresses.CountOf(endpoint);

    /// <summary>The number of the address that gets an endpoint's calls.</summary>
    public int CurrentOf(Uri endpoint) => _current.IsEmpty ? 0 : _current.GetValueOrDefault(KeyOf(endpoint));

    /// <summary>Gives an endpoint's calls to its next address, unless another failure has done that already.</summary>
    /// <param name="endpoint">The endpoint.</param>
    /// <param name="failed">What <see cref="CurrentOf"/> returned before the call that failed.</param>
    public void Leave(Uri endpoint, int failed)
    {
        int next = (failed + 1) % CountOf(endpoint);
        if (next == failed || CurrentOf(endpoint) != failed)
        {
            return;
        }

        if (_current.Count >= MaxEndpoints)
        {
            _current.Clear();
        }

        _current[KeyOf(endpoint)] = next;
    }

    /// <inheritdoc/>
    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken) =>
        _pools[CurrentOf(request.RequestUri!)].SendAsync(request, cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Array.ForEach(_pools, pool => pool.Dispose());
        }

        base.Dispose(disposing);
    }

    private static (string, int) KeyOf(Uri endpoint) => (endpoint.IdnHost, endpoint.Port);
}
