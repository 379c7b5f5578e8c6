using System.Net;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Connected;

/// <summary>What lies between the applications of a run and its servers. Each way passes a TcpProxy.</summary>
/// <param name="directory">For the files of the proxies.</param>
/// <param name="serverPorts">The servers' client ports.</param>
/// <param name="tls">The files of a certificate for 127.0.0.1 and <see cref="ManualProxy.Host"/>.</param>
internal sealed class Routes(string directory, int[] serverPorts, (string, string, string) tls) : IDisposable
{
    public static readonly string[] Kinds = ["list", "balancer", "name", "nginx", "haproxy"];

    /// <summary>The hops at which connections can be cut or silenced.</summary>
    public List<TcpProxy> Hops { get; } = [];

    public List<ManualProxy> Proxies { get; } = [];

    /// <summary>Why this machine cannot have a kind of route; null if it can.</summary>
    public static string? Obstacle(string kind) => kind switch
    {
        "name" when !SystemCommand.TryRun("unshare", ["--mount", "true"], out _) =>
            "a host name needs root, for a mount namespace with its own /etc/hosts",
        "nginx" or "haproxy" when !ManualProxy.IsInstalled(kind) => $"{kind} is not installed",
        _ => null,
    };

    /// <summary>Starts a route.</summary>
    /// <returns>The endpoints of an application that uses it, and what precedes that application's command.</returns>
    public (Uri[] Endpoints, string[] Launcher) Add(string kind) => kind switch
    {
        "list" => ([.. serverPorts.Select(port => AddHop(new TcpProxy(port)))], []),
        "balancer" => ([AddHop(new TcpProxy(serverPorts))], []),
        "name" => AddName(),
        _ => ([AddProxy(kind)], []),
    };

    public void Dispose()
    {
        Hops.ForEach(hop => hop.Dispose());
        Proxies.ForEach(proxy => proxy.Dispose());
    }

    private Uri AddHop(TcpProxy hop)
    {
        Hops.Add(hop);
        return hop.Endpoint;
    }

    private Uri AddProxy(string kind)
    {
        Proxies.Add(new ManualProxy(kind, directory, serverPorts, tls));
        return AddHop(new TcpProxy(Proxies[^1].Endpoint.Port));
    }

    // The name's first address accepts connections, and never responds.
    private (Uri[], string[]) AddName()
    {
        int port = FreePorts.Take(1)[0];
        IPAddress[] addresses =
            [.. Enumerable.Range(10, 1 + serverPorts.Length).Select(last => IPAddress.Parse($"127.0.0.{last}"))];
        AddHop(new TcpProxy(new IPEndPoint(addresses[0], port)));
        foreach ((IPAddress address, int server) in addresses.Skip(1).Zip(serverPorts))
        {
            AddHop(new TcpProxy(new IPEndPoint(address, port), server));
        }

        string hosts = Path.Combine(directory, $"hosts-{port}");
        File.WriteAllLines(hosts, ["127.0.0.1 localhost", .. addresses.Select(ip => $"{ip} {ManualProxy.Host}")]);
        return (
            [new Uri($"https://{ManualProxy.Host}:{port}")],
            ["unshare", "--mount", "/bin/sh", "-c", "mount --bind \"$0\" /etc/hosts && exec \"$@\"", hosts]);
    }
}
