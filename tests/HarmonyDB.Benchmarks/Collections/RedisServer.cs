using HarmonyDB.Testing;
using StackExchange.Redis;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>Debian's Redis on a free loopback port, and a client. It flushes before it replies.</summary>
internal sealed class RedisServer : IDisposable
{
    private const string Program = "/usr/bin/redis-server";

    private readonly string _directory;
    private readonly ChildProcess _server;
    private readonly ConnectionMultiplexer _connection;

    /// <exception cref="InvalidOperationException">Redis is not installed.</exception>
    public RedisServer(string parent, Network? network = null)
    {
        if (!File.Exists(Program))
        {
            throw new InvalidOperationException("Redis is not installed: apt-get install redis-server.");
        }

        _directory = Directory.CreateDirectory(Path.Combine(parent, $"harmony-redis-{Guid.NewGuid():N}")).FullName;
        int port = FreePorts.Take(1)[0];
        Address = $"127.0.0.1:{port}";

        // The client pipelines the commands of all callers, and holds them until the server listens.
        var client = ConfigurationOptions.Parse($"{Address},abortConnect=false,asyncTimeout=30000");
        string[] listen = ["--port", $"{port}"];
        if (network?.Tls is { } tls)
        {
            listen =
            [
                "--port", "0", "--tls-port", $"{port}", "--tls-auth-clients", "no",
                "--tls-cert-file", tls.Certificate, "--tls-key-file", tls.Key,
            ];
            client.Ssl = true;
            client.CheckCertificateRevocation = false;
            client.TrustIssuer(tls.TrustedCa);
        }

        _server = new ChildProcess(
            [
                Program, "--bind", "127.0.0.1", .. listen, "--dir", _directory,
                "--save", "", "--appendonly", "yes", "--appendfsync", "always",
            ],
            new() { LogFile = Path.Combine(_directory, "server.log"), IsGuarded = true });
        _connection = ConnectionMultiplexer.Connect(client);
    }

    public string Address { get; }

    public IDatabase Database => _connection.GetDatabase();

    public void Dispose()
    {
        _connection.Dispose();
        _server.Dispose();
        Directory.Delete(_directory, recursive: true);
    }
}
