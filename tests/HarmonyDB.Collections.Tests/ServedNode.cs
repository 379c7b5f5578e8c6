using Akka.Actor;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Server;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>How a program reaches the database.</summary>
public enum Route
{
    Member,
    WithoutData,
    Grpc,
    Connected,
}

/// <summary>One member that serves gRPC on loopback, and the programs that use it.</summary>
internal sealed class ServedNode : IAsyncDisposable
{
    private const string Common = """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        harmony { limits.request-timeout = 30s, log.segment-bytes = 4MiB }
        """;

    private readonly TemporaryFolder _folder = new();
    private readonly IReadOnlyList<int> _ports = FreePorts.Take(2);
    private readonly List<IDisposable> _programs = [];
    private HarmonyNode _node = null!;

    public string Url => $"http://127.0.0.1:{_ports[1]}";

    private string RaftAddress => $"127.0.0.1:{_ports[0]}";

    private string DataDirectory => Path.Combine(_folder.FullPath, "data");

    private string Backup => Path.Combine(_folder.FullPath, "backup");

    public static async Task<ServedNode> StartAsync()
    {
        var node = new ServedNode();
        await node.StartMemberAsync();
        return node;
    }

    public EtcdClientOptions ClientOptions(string? user = null) => new()
    {
        Endpoints = [Url],
        Credentials = user is null ? null : new UserCredentials(user, "secret"),
        RequestTimeout = TimeSpan.FromSeconds(30),
        ConnectTimeout = TimeSpan.FromSeconds(30),
    };

    public IHarmonyDb Connect(Route route, string? user = null)
    {
        switch (route)
        {
            case Route.Grpc:
                var client = new HarmonyDbClient(ClientOptions(user));
                _programs.Add(client);
                return client;
            case Route.WithoutData:
                var system = ActorSystem.Create("harmony", HarmonyConfig.ForRemoting(HarmonyConfig.Parse($$"""
                    {{Common}}
                    harmony.cluster.members = [{ name = n1, raft-address = "{{RaftAddress}}" }]
                    akka.actor.provider = remote
                    akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, maximum-frame-size = 2MiB }
                    akka.remote.retry-gate-closed-for = 200ms
                    """)));
                _programs.Add(system);
                return HarmonyDb.Connect(system);
            case Route.Connected:
                var application = ActorSystem.Create(
                    "application", HarmonyConfig.Parse($"{Common}\nharmony.connection-string = \"{Url}\""));
                _programs.Add(application);
                return HarmonyDb.Connect(application);
            default:
                return _node.Database;
        }
    }

    public async Task BackUpAsync()
    {
        await using FileStream file = File.Create(Backup);
        await foreach (SnapshotPart part in _node.Database.SnapshotAsync())
        {
            await file.WriteAsync(part.Data);
        }
    }

    public async Task RestartAsync()
    {
        await _node.StopAsync();
        await StartMemberAsync();
    }

    /// <summary>Replaces the member by a new cluster from the backup, at the same addresses.</summary>
    public async Task RestoreAsync()
    {
        await _node.StopAsync();
        Directory.Delete(DataDirectory, recursive: true);
        SnapshotFile.Restore(Backup, DataDirectory, "n1", RaftAddress, [Url]);
        await StartMemberAsync();
    }

    /// <summary>Replaces the member by a new, empty database, at the same addresses.</summary>
    public async Task LoseVolumeAsync()
    {
        await _node.StopAsync();
        Directory.Delete(DataDirectory, recursive: true);
        await StartMemberAsync();
        await _node.Database.AlarmsAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _programs.ForEach(program => program.Dispose());
        await _node.StopAsync();
        _folder.Dispose();
    }

    private async Task StartMemberAsync() => _node = await HarmonyNode.StartAsync(HarmonyConfig.Parse($$"""
        {{Common}}
        harmony {
          name = n1
          data-dir = {{HoconPath.Quote(DataDirectory)}}
          cluster.members = [{ name = n1, raft-address = "{{RaftAddress}}", client-urls = ["{{Url}}"] }]
        }
        """));
}
