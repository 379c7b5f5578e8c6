using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// This build with authentication enabled. The load comes from an ordinary user who may use all keys.
/// </summary>
internal sealed class AuthServers : IServerCluster
{
    private const string User = "load";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly HarmonyServers _servers = new();
    private readonly string _password = Guid.NewGuid().ToString();

    /// <inheritdoc/>
    public string Name => "HarmonyDB with auth";

    /// <inheritdoc/>
    public Uri Endpoint { get; private set; } = new("http://127.0.0.1");

    /// <inheritdoc/>
    public string? Token { get; private set; }

    /// <inheritdoc/>
    public TimeSpan ProcessorTime => _servers.ProcessorTime;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _servers.StartAsync(cancellationToken);
        using EtcdClient client = Connect();
        var zero = ByteString.CopyFrom(0);
        var all = new Permission { PermType = Permission.Types.Type.Readwrite, Key = zero, RangeEnd = zero };
        await client.UserAddAsync(new() { Name = "root", Options = new() { NoPassword = true } }, cancellationToken);
        await client.UserGrantRoleAsync(new() { User = "root", Role = "root" }, cancellationToken);
        await client.UserAddAsync(new() { Name = User, Password = _password }, cancellationToken);
        await client.RoleAddAsync(new() { Name = User }, cancellationToken);
        await client.RoleGrantPermissionAsync(new() { Name = User, Perm = all }, cancellationToken);
        await client.UserGrantRoleAsync(new() { User = User, Role = User }, cancellationToken);
        await client.AuthEnableAsync(new(), cancellationToken);
        await ResumeAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public void Pause() => _servers.Pause();

    /// <inheritdoc/>
    public async Task ResumeAsync(CancellationToken cancellationToken)
    {
        ProcessTimes.Signal("CONT", _servers.Nodes.Select(node => node.ProcessId));
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(Timeout);
        using EtcdClient client = Connect();
        while (!await TryFindLeaderAsync(client, deadline.Token))
        {
            await Task.Delay(TimeSpan.FromMilliseconds(50), deadline.Token);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _servers.DisposeAsync();

    private async Task<bool> TryFindLeaderAsync(EtcdClient client, CancellationToken cancellationToken)
    {
        try
        {
            Token =
                (await client.AuthenticateAsync(new() { Name = User, Password = _password }, cancellationToken)).Token;
            StatusResponse[] all =
                await Task.WhenAll(client.Endpoints.Select(node => client.StatusAsync(node, cancellationToken)));
            int leader = Array.FindIndex(all, node => all.All(other => other.Leader == node.Header.MemberId));
            Endpoint = client.Endpoints[Math.Max(leader, 0)];
            return leader >= 0;
        }
        catch (EtcdException e) when (e.StatusCode == Server.Grpc.GrpcStatusCode.Unavailable)
        {
            return false;
        }
    }

    private EtcdClient Connect() => new(new EtcdClientOptions
    {
        UseSession = false,
        Endpoints = [.. _servers.Nodes.Select(node => node.Endpoint.ToString())],
        Credentials = new UserCredentials(User, _password),
        RequestTimeout = Timeout,
    });
}
