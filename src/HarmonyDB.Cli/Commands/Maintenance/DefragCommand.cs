using System.CommandLine;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Cli.Commands.Maintenance;

/// <summary><c>harmony defrag</c>: shrinks the store files of running nodes.</summary>
internal sealed class DefragCommand(CommandHost host, GlobalOptions globals) : ICommand
{
    private readonly NodeSelection _nodes = new(host, globals);

    /// <inheritdoc/>
    public string[] Examples => ["harmony defrag", "harmony defrag --cluster"];

    /// <inheritdoc/>
    public string Notes =>
        "Nodes are defragmented one at a time and keep serving; --timeout does not limit that. "
        + "Run 'harmony compact' first to free the space of old revisions. "
        + "Deleted data is erased from the store and the log.";

    /// <inheritdoc/>
    public Command Describe() => new("defrag", "Return a store's free space to the file system.") { _nodes.Cluster };

    /// <inheritdoc/>
    public async Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        bool isJson = globals.Format(arguments) == OutputFormat.Json;
        using EtcdClient client = globals.ConnectEtcd(arguments);
        var sizes = await _nodes.VisitAsync(await _nodes.ListAsync(client, arguments, cancellationToken), async node =>
        {
            long before = (await client.StatusAsync(node, cancellationToken)).DbSize;
            var response = await ProgressDisplay.SpinAsync(
                host.Terminal, $"defragmenting {node.Authority}",
                () => client.DefragmentAsync(node, cancellationToken));
            long after = (await client.StatusAsync(node, cancellationToken)).DbSize;
            if (!isJson)
            {
                host.Terminal.WriteLine(
                    $"{node.Authority} defragmented: {ByteText.Size(before)} to {ByteText.Size(after)}");
            }

            if (response.Warning.Length > 0)
            {
                host.Terminal.WriteRemark($"warning: {node.Authority}: {ByteText.ForLine(response.Warning)}");
            }

            return (Before: before, After: after);
        });
        if (isJson)
        {
            host.Terminal.WriteLine(JsonReport.Write(json => JsonReport.Objects(json, "endpoints", sizes, size =>
            {
                json.WriteString("endpoint", size.Node.GetLeftPart(UriPartial.Authority));
                JsonReport.Number(json, "bytes_before", size.Result.Before);
                JsonReport.Number(json, "bytes_after", size.Result.After);
            })));
        }

        return _nodes.ExitCode;
    }
}
