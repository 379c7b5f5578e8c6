using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// A real node with authentication enabled. Each user's password is <see cref="PasswordOf"/> its name.
/// </summary>
public sealed class AuthNode : IAsyncLifetime
{
    public static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("harmony-auth-");
    private readonly List<EtcdClient> _clients = [];
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(2);
    private readonly LeaderKeeper _keeper = new();
    private HarmonyNode? _node;
    private int _users;

    /// <summary>The node whose cluster this one joins; null to found one.</summary>
    public AuthNode? Joins { get; init; }

    public int MaxRequestBytes { get; init; } = 256 << 10;

    public string Name => $"n{_ports[0]}";

    public string RaftAddress => $"127.0.0.1:{_ports[0]}";

    public Uri Url => new($"http://127.0.0.1:{_ports[1]}");

    public string DataDirectory => Path.Combine(_folder.FullName, "data");

    public HarmonyDb Database => (HarmonyDb)_node!.Database;

    public EtcdClient Root { get; private set; } = null!;

    internal RecordingLogger Log { get; } = new();

    private string Member =>
        $$"""{ name = {{Name}}, raft-address = "{{RaftAddress}}", client-urls = ["{{Url}}"] }""";

    public static string PasswordOf(string user) => $"secret-of-{user}";

    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    public static Permission Allow(Permission.Types.Type type, string key, string end = "") =>
        new() { PermType = type, Key = Bytes(key), RangeEnd = Bytes(end) };

    public async Task InitializeAsync()
    {
        await StartAsync();
        await Root.UserAddAsync(new() { Name = "root", Password = PasswordOf("root") });
        await Root.UserGrantRoleAsync(new() { User = "root", Role = "root" });
        await Root.AuthEnableAsync(new());
    }

    public async Task StartAsync()
    {
        var config = HarmonyConfig.Parse($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            harmony {
              name = {{Name}}
              data-dir = {{HoconPath.Quote(DataDirectory)}}
              cluster.members = [{{(Joins is null ? Member : $"{Joins.Member}, {Member}")}}]
              cluster.join = {{(Joins is null ? "off" : "on")}}
              slow-operation-threshold = 1ms
              limits { max-request-bytes = {{MaxRequestBytes}}, request-timeout = 30s }
              log { segment-bytes = 1MiB, retain-bytes = 1MiB, retain-for-followers-bytes = 1MiB }
              store.checkpoint-bytes = 1MiB
              raft { election-timeout-min = 1s, election-timeout-max = 1300ms }
              server.auth.bcrypt-cost = 4
            }
            """);
        ActorSystem system = HarmonyConfig.CreateActorSystem(config);
        var database = HarmonyDb.Get(system, Log);
        (Joins ?? this)._keeper.Add(database);
        var options = HarmonyServerOptions.From(database) with { HealthTimeout = WaitLimit };
        _node = new HarmonyNode(system, database, await HarmonyServer.StartAsync(database, options));
        Root = Connect("root");
    }

    public async Task StopAsync()
    {
        if (_node is not null)
        {
            await _node.StopAsync();
            _node = null;
        }
    }

    /// <summary>Another server in front of the same node.</summary>
    internal Task<HarmonyServer> ServeAsync(ServerAuthSettings? auth = null, ServerTlsSettings? tls = null) =>
        HarmonyServer.StartAsync(
            Database,
            new HarmonyServerOptions
            {
                Port = 0,
                Auth = (auth ?? new()) with { BcryptCost = 4 },
                Tls = tls,
                LoggerFactory = Log,
            });

    /// <summary>A client that lives as long as the node.</summary>
    public EtcdClient Connect(string? user, Uri? url = null, TlsClientOptions? tls = null, string? password = null)
    {
        _clients.Add(new EtcdClient(new EtcdClientOptions
        {
            UseSession = false,
            Endpoints = [(url ?? Url).ToString()],
            Credentials = user is null ? null : new UserCredentials(user, password ?? PasswordOf(user)),
            Tls = tls,
            RequestTimeout = WaitLimit,
            ConnectTimeout = WaitLimit,
        }));
        return _clients[^1];
    }

    /// <summary>Adds a user, and a role of the same name with these permissions.</summary>
    public async Task<string> AddUserAsync(params Permission[] permissions)
    {
        string name = $"user{++_users}";
        await Root.UserAddAsync(new() { Name = name, Password = PasswordOf(name) });
        await Root.RoleAddAsync(new() { Name = name });
        await Root.UserGrantRoleAsync(new() { User = name, Role = name });
        foreach (Permission permission in permissions)
        {
            await Root.RoleGrantPermissionAsync(new() { Name = name, Perm = permission });
        }

        return name;
    }

    public async Task<string> LogInAsync(string user, Uri? url = null) =>
        (await Connect(null, url).AuthenticateAsync(new() { Name = user, Password = PasswordOf(user) })).Token;

    public async Task DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await StopAsync();
        _folder.Delete(recursive: true);
        Log.Dispose();
    }
}
