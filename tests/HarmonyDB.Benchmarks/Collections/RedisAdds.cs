using HarmonyDB.Testing;
using StackExchange.Redis;

namespace HarmonyDB.Benchmarks.Collections;

/// <summary>As <see cref="HarmonyAdds"/>, on a Redis of its own that flushes before it replies.</summary>
internal sealed class RedisAdds : Load, IDisposable
{
    private const string Program = "/usr/bin/redis-server";
    private const string Key = "hits";

    private readonly string _directory;
    private readonly ChildProcess _server;
    private readonly ConnectionMultiplexer _connection;

    /// <exception cref="InvalidOperationException">Redis is not installed.</exception>
    public RedisAdds(string parent)
    {
        if (!File.Exists(Program))
        {
            throw new InvalidOperationException("Redis is not installed: apt-get install redis-server.");
        }

        _directory = Directory.CreateDirectory(Path.Combine(parent, $"harmony-redis-{Guid.NewGuid():N}")).FullName;
        int port = FreePorts.Take(1)[0];
        _server = new ChildProcess(
            [
                Program, "--bind", "127.0.0.1", "--port", $"{port}", "--dir", _directory,
                "--save", "", "--appendonly", "yes", "--appendfsync", "always",
            ],
            new() { LogFile = Path.Combine(_directory, "server.log"), IsGuarded = true });

        // The client pipelines the commands of all callers, and holds them until the server listens.
        _connection = ConnectionMultiplexer.Connect($"127.0.0.1:{port},abortConnect=false,asyncTimeout=30000");
    }

    public void Dispose()
    {
        _connection.Dispose();
        _server.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    public override string ToString() => "Redis";

    protected override async IAsyncEnumerable<bool> Operations(int caller)
    {
        IDatabase database = _connection.GetDatabase();
        while (true)
        {
            await database.StringIncrementAsync(Key);
            yield return true;
        }
    }

    protected override async Task<bool> IsConsistentAsync(long operations) =>
        (long)await _connection.GetDatabase().StringGetAsync(Key) == operations;
}
