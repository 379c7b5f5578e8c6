using System.Net;
using System.Net.Sockets;
using Akka.Hosting;
using HarmonyDB.Hosting;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Samples;

/// <summary>
/// What three nodes need to share one process: free loopback ports, and directories that are deleted at the end.
/// </summary>
internal sealed class SampleNodes : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("harmony-sample-").FullName;

    /// <summary>The ports of the nodes' remoting.</summary>
    public IReadOnlyList<int> Ports { get; } = FreePorts();

    /// <summary>The builder of a host that logs only errors.</summary>
    public static HostApplicationBuilder CreateBuilder()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddConsole().SetMinimumLevel(LogLevel.Error);
        return builder;
    }

    /// <summary>Makes Akka.NET quiet, and its cluster form faster than yours has to.</summary>
    public static AkkaConfigurationBuilder Tune(AkkaConfigurationBuilder akka) => akka.AddHocon(
        """
        akka { loglevel = ERROR, stdout-loglevel = ERROR }
        akka.cluster {
          seed-node-timeout = 500ms
          gossip-interval = 100ms
          leader-actions-interval = 100ms
          periodic-tasks-initial-delay = 100ms
        }
        harmony { cluster.birth-probe-interval = 50ms, log.segment-bytes = 4MiB }
        """,
        HoconAddMode.Prepend);

    /// <summary>A node's <see cref="HarmonyDbOptions.DataDirectory"/>.</summary>
    public string DirectoryOf(int port) => Path.Combine(_root, $"{port}");

    /// <inheritdoc/>
    public void Dispose() => Directory.Delete(_root, recursive: true);

    private static int[] FreePorts()
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, 3).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        Array.ForEach(listeners, listener => listener.Start());
        int[] ports = [.. listeners.Select(listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        Array.ForEach(listeners, listener => listener.Stop());
        return ports;
    }
}
