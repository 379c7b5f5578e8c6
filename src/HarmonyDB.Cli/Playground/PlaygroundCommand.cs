using System.CommandLine;
using System.Globalization;
using System.Net;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using Spectre.Console;

namespace HarmonyDB.Cli.Playground;

/// <summary>
/// <c>harmony playground</c>: several nodes on this machine, each a process of its own, until Ctrl+C.
/// </summary>
internal sealed class PlaygroundCommand : ICommand
{
    private readonly CommandHost _host;
    private readonly GlobalOptions _globals;
    private readonly Option<int> _nodes =
        new("--nodes") { Description = "Number of nodes, 1 to 7.", HelpName = "N", DefaultValueFactory = _ => 3 };
    private readonly Option<string?> _dir = new("--dir")
    {
        Description = "The directory for data, configuration and logs, kept for the next run. Default: a temporary "
            + "one that is removed at the end.",
        HelpName = "DIR",
    };

    private readonly Option<int> _clientPort = new("--client-port")
    {
        Description = $"The client port of the first node; each further node adds {PlaygroundLayout.PortStep}.",
        HelpName = "PORT",
        DefaultValueFactory = _ => 2379,
    };

    private readonly Option<int> _remotePort = new("--remote-port")
    {
        Description = "The peer port of the first node; likewise.",
        HelpName = "PORT",
        DefaultValueFactory = _ => 4053,
    };

    private readonly Option<bool> _demo = new("--demo")
    {
        Description = "Load the Unicode Character Database, read it back from every node, compare, and stop.",
    };

    public PlaygroundCommand(CommandHost host, GlobalOptions globals)
    {
        _host = host;
        _globals = globals;
    }

    /// <inheritdoc/>
    public string[] Examples =>
    [
        "harmony playground",
        "harmony playground --demo",
        "harmony playground --nodes 5 --dir ./playground --client-port 12379",
    ];

    /// <inheritdoc/>
    public Command Describe()
    {
        var command = new Command("playground", "Run several nodes on this machine, each in its own process, until "
            + "Ctrl+C.")
        {
            _nodes, _dir, _clientPort, _remotePort, _demo,
        };
        _globals.RefuseIn(command);
        _nodes.Expect(
            nodes => nodes is >= 1 and <= PlaygroundLayout.MaxNodes,
            $"--nodes must be 1 to {PlaygroundLayout.MaxNodes}.");
        _clientPort.Expect(
            port => port is >= 1 and <= IPEndPoint.MaxPort, $"--client-port must be 1 to {IPEndPoint.MaxPort}.");
        _remotePort.Expect(
            port => port is >= 1 and <= IPEndPoint.MaxPort, $"--remote-port must be 1 to {IPEndPoint.MaxPort}.");
        _dir.Refuse(dir => dir is "", "--dir is empty.");
        return command;
    }

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        var folder = arguments.GetValue(_dir);
        using var temporary = folder is null ? new TemporaryFolder() : null;
        var layout = new PlaygroundLayout(
            arguments.GetValue(_nodes), folder ?? temporary!.Path, arguments.GetValue(_clientPort),
            arguments.GetValue(_remotePort));

        await using var cluster = await PlaygroundCluster.StartAsync(_host, layout);
        try
        {
            var reports = await WaitForLeaderAsync(cluster, cancellationToken);
            Print(layout, cluster, reports, temporary is not null);
            if (arguments.GetValue(_demo))
            {
                return await new Demo(_host, layout.Nodes).RunAsync(cancellationToken);
            }

            var nodes = cluster.Nodes.Select(node => (node.Layout.ClientEndpoint.Authority, node.ProcessId)).ToList();
            using var announced = nodes[0].Authority == GlobalOptions.DefaultEndpoint
                ? RunningPlayground.Announce(_host, nodes)
                : null;
            if (announced is null)
            {
                string endpoints = string.Join(',', nodes.Select(node => node.Authority));
                _host.Terminal.WriteLine($"Commands find them with {GlobalOptions.EndpointsVariable}={endpoints}");
            }

            string urls = string.Join(',', nodes.Select(node => $"http://{node.Authority}"));
            _host.Terminal.WriteLine($"An application's connection string is Endpoints={urls}");
            _host.Terminal.WriteLine($"The console is at {ConsoleUrl.Of(layout.Nodes[0].ClientEndpoint)}");
            _host.Terminal.WriteLine("Ctrl+C stops them.");
            return await WatchAsync(cluster, cancellationToken);
        }
        finally
        {
            foreach (var forced in await cluster.StopAsync())
            {
                _host.Terminal.WriteError($"{forced} did not stop in time and was killed");
            }
        }
    }

    private Task<IReadOnlyList<EndpointReport>> WaitForLeaderAsync(
        PlaygroundCluster cluster, CancellationToken cancellationToken) =>
        ProgressDisplay.SpinAsync(
            _host.Terminal, "Waiting for a leader", () => cluster.WaitForLeaderAsync(cancellationToken));

    private void Print(
        PlaygroundLayout layout, PlaygroundCluster cluster, IReadOnlyList<EndpointReport> reports, bool isTemporary)
    {
        _host.Terminal.WriteTable(
            ["name", "role", "clients", "raft", "data directory", ">process"],
            cluster.Nodes.Zip(reports, (node, report) => (IReadOnlyList<string>)
            [
                node.Layout.Name, report.Role, report.Endpoint, node.Layout.RaftAddress, node.Layout.DataFolder,
                node.ProcessId.ToString(CultureInfo.InvariantCulture),
            ]));
        _host.Terminal.WriteLine(
            $"Logs and configurations are in "
            + $"{layout.Folder}{(isTemporary ? ", which is removed at the end; --dir keeps one." : ".")}");
    }

    /// <summary>Reports nodes that end by themselves; the others continue, as a cluster does.</summary>
    private async Task<int> WatchAsync(PlaygroundCluster cluster, CancellationToken cancellationToken)
    {
        var running = cluster.Nodes.ToList();
        var stopRequested = Task.Delay(Timeout.Infinite, cancellationToken);
        while (running.Count > 0)
        {
            await Task.WhenAny([stopRequested, .. running.Select(node => (Task)node.Exited)]);
            if (cancellationToken.IsCancellationRequested)
            {
                _host.Terminal.WriteLine("stopping");
                return ExitCode.Success;
            }

            foreach (var ended in running.Where(node => node.Exited.IsCompleted).ToList())
            {
                running.Remove(ended);
                _host.Terminal.WriteError(await PlaygroundCluster.DescribeEndAsync(ended));
            }
        }

        throw new CommandException(ExitCode.Failed, "no node is left");
    }
}
